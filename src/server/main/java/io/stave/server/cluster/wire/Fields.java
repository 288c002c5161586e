package io.stave.server.cluster.wire;

import com.google.protobuf.ListValue;
import com.google.protobuf.Struct;
import com.google.protobuf.Value;
import java.util.List;

/** Reads and writes the fields of a {@link ControlMessage} or a stored record. Integers are exact up to 2^53. */
public final class Fields {

    private Fields() {}

    /** Builds a struct from alternating names and values: strings, numbers, booleans, structs or lists of those. */
    public static Struct of(Object... namesAndValues) {
        Struct.Builder fields = Struct.newBuilder();
        for (int i = 0; i < namesAndValues.length; i += 2) {
            fields.putFields((String) namesAndValues[i], value(namesAndValues[i + 1]));
        }
        return fields.build();
    }

    /** Concatenates the fields of several structs, in order. */
    public static Struct concat(Struct... parts) {
        Struct.Builder fields = Struct.newBuilder();
        for (Struct part : parts) {
            fields.putAllFields(part.getFieldsMap());
        }
        return fields.build();
    }

    public static Value value(Object value) {
        Value.Builder field = Value.newBuilder();
        if (value instanceof Boolean flag) {
            field.setBoolValue(flag);
        } else if (value instanceof Number number) {
            field.setNumberValue(number.doubleValue());
        } else if (value instanceof Struct struct) {
            field.setStructValue(struct);
        } else if (value instanceof List<?> list) {
            ListValue.Builder values = ListValue.newBuilder();
            list.forEach(one -> values.addValues(value(one)));
            field.setListValue(values);
        } else {
            field.setStringValue(value.toString());
        }
        return field.build();
    }

    private static Value get(Struct fields, String name) {
        return fields.getFieldsOrDefault(name, Value.getDefaultInstance());
    }

    /** A string field; empty if missing. */
    public static String text(Struct fields, String name) {
        return get(fields, name).getStringValue();
    }

    /** An integer field; 0 if missing. */
    public static long number(Struct fields, String name) {
        return (long) get(fields, name).getNumberValue();
    }

    public static boolean isTrue(Struct fields, String name) {
        return get(fields, name).getBoolValue();
    }

    /** A nested struct; empty if missing. */
    public static Struct struct(Struct fields, String name) {
        return get(fields, name).getStructValue();
    }

    public static List<Struct> structs(Struct fields, String name) {
        return get(fields, name).getListValue().getValuesList().stream()
                .map(Value::getStructValue)
                .toList();
    }

    public static List<String> texts(Struct fields, String name) {
        return get(fields, name).getListValue().getValuesList().stream()
                .map(Value::getStringValue)
                .toList();
    }
}
