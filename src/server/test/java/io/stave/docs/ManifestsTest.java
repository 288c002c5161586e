package io.stave.docs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import java.lang.reflect.InvocationTargetException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.yaml.snakeyaml.Yaml;

/** Tests that the Kubernetes manifests are valid and deploy the version being built. */
class ManifestsTest {

    private static final String MODELS = "io.kubernetes.client.openapi.models.";
    private static final Pattern IMAGE = Pattern.compile("image: stave:(\\S+)");

    @ParameterizedTest
    @ValueSource(strings = {"server", "cluster", "restore"})
    void manifestsMatchTheKubernetesSchema(String name) throws Exception {
        assumeTrue(isThere(MODELS + "V1Service"), "SKIPPED: the Kubernetes models are only available under 'mvn test'");
        int checked = 0;
        for (Object document : new Yaml().loadAll(text(name))) {
            Map<?, ?> object = (Map<?, ?>) document;
            assertTrue(List.of("v1", "apps/v1", "batch/v1", "policy/v1").contains(object.get("apiVersion")));
            Class<?> model = Class.forName(MODELS + "V1" + object.get("kind"));
            JsonElement json = new Gson().toJsonTree(object);
            try {
                model.getMethod("validateJsonElement", JsonElement.class).invoke(null, json);
                Object read = model.getMethod("fromJson", String.class).invoke(null, json.toString());
                assertTrue(read.toString().contains("stave"));
            } catch (InvocationTargetException e) {
                throw new AssertionError(name + ".yaml, " + object.get("kind") + ": " + e.getCause(), e);
            }
            checked++;
        }
        assertTrue(checked > 0);
    }

    @ParameterizedTest
    @ValueSource(strings = {"server", "cluster", "restore"})
    void imageTagIsTheProjectVersion(String name) {
        Matcher image = IMAGE.matcher(text(name));
        assertTrue(image.find(), "there is no image");
        assertEquals(Pages.version(), image.group(1));
    }

    @ParameterizedTest
    @ValueSource(strings = {"server", "cluster"})
    void readinessProbeIgnoresLowDisk(String name) {
        assertEquals("/readyz?exclude=disk", inPod(name, "/containers/0/readinessProbe/httpGet/path"));
    }

    @Test
    void clusterPodsHaveRequiredAntiAffinity() {
        String rule = "/affinity/podAntiAffinity/requiredDuringSchedulingIgnoredDuringExecution/0";
        assertEquals("kubernetes.io/hostname", inPod("cluster", rule + "/topologyKey"));
        assertEquals("stave", inPod("cluster", rule + "/labelSelector/matchLabels/app"));
    }

    /** Returns a value from the pod spec of a manifest's StatefulSet, which is its last document. */
    private static Object inPod(String name, String path) {
        Object value = null;
        for (Object document : new Yaml().loadAll(text(name))) {
            value = document;
        }
        for (String step : ("spec/template/spec" + path).split("/")) {
            value = value instanceof List<?> list ? list.get(Integer.parseInt(step)) : ((Map<?, ?>) value).get(step);
            assertNotNull(value, step + " is missing");
        }
        return value;
    }

    private static String text(String name) {
        return Pages.text(Pages.root().resolve(Path.of("src/server/package/kubernetes", name + ".yaml")));
    }

    private static boolean isThere(String type) {
        try {
            Class.forName(type, false, ManifestsTest.class.getClassLoader());
            return true;
        } catch (ClassNotFoundException e) {
            return false;
        }
    }
}
