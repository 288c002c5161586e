package io.stave.kafka;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import org.apache.kafka.streams.processor.internals.AbstractProcessorContext;
import org.apache.kafka.streams.processor.internals.Task.TaskType;
import org.junit.jupiter.api.Test;

class KafkaTaskTest {

    @Test
    void onlyAGlobalStoreIsExemptFromExactlyOnce() {
        for (TaskType type : TaskType.values()) {
            AbstractProcessorContext<?, ?> context = mock(AbstractProcessorContext.class);
            when(context.appConfigs()).thenReturn(TestTask.EXACTLY_ONCE);
            when(context.taskType()).thenReturn(type);
            assertEquals(type != TaskType.GLOBAL, new KafkaTask("store", context).exactlyOnce(), type.name());
        }
    }
}
