// SPDX-License-Identifier: Apache-2.0
// Converts with Apicurio's copy of Confluent's AvroData. Each input line has "options", and either "json", which is JsonConverter's
// text, or "schema" and "datum" (base64). The output line has the other form.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.apicurio.registry.serde.avro.NonRecordContainer;
import io.apicurio.registry.utils.converter.avro.AvroData;
import io.apicurio.registry.utils.converter.avro.AvroDataConfig;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.json.JsonConverter;

public class AvroReference {
  public static void main(String[] arguments) throws Exception {
    ObjectMapper mapper = new ObjectMapper();
    JsonConverter json = new JsonConverter();
    json.configure(Map.of("replace.null.with.default", "false"), false);
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      JsonNode job = mapper.readTree(line);
      AvroData avro = new AvroData(new AvroDataConfig(mapper.convertValue(job.get("options"), Map.class)));
      Map<String, Object> result;
      if (job.has("json")) {
        SchemaAndValue data = json.toConnectData("t", job.get("json").asText().getBytes(StandardCharsets.UTF_8));
        Schema schema = avro.fromConnectSchema(data.schema());
        Object value = avro.fromConnectData(data.schema(), data.value());
        ByteArrayOutputStream datum = new ByteArrayOutputStream();
        new GenericDatumWriter<>(schema).write(value instanceof NonRecordContainer<?> container ? container.getValue() : value,
                                               EncoderFactory.get().directBinaryEncoder(datum, null));
        result = Map.of("schema", schema.toString(), "datum", datum.toByteArray());
      } else {
        Schema schema = new Schema.Parser().parse(job.get("schema").asText());
        Object value = new GenericDatumReader<>(schema).read(null, DecoderFactory.get().binaryDecoder(job.get("datum").binaryValue(), null));
        SchemaAndValue data = avro.toConnectData(schema, value);
        result = Map.of("json", new String(json.fromConnectData("t", data.schema(), data.value()), StandardCharsets.UTF_8));
      }
      System.out.write(mapper.writeValueAsBytes(result));
      System.out.println();
    }
  }
}
