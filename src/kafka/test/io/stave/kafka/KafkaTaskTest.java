package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import org.apache.kafka.streams.processor.internals.AbstractProcessorContext;
import org.apache.kafka.streams.processor.internals.GlobalProcessorContextImpl;
import org.junit.jupiter.api.Test;

class KafkaTaskTest {

    @Test
    void onlyAGlobalStoreIsExemptFromExactlyOnce() {
        for (boolean global : new boolean[] {false, true}) {
            AbstractProcessorContext<?, ?> context =
                    global ? mock(GlobalProcessorContextImpl.class) : mock(AbstractProcessorContext.class);
            when(context.appConfigs()).thenReturn(TestTask.EXACTLY_ONCE);
            assertEquals(!global, new KafkaTask("store", context).exactlyOnce());
        }
    }
}
