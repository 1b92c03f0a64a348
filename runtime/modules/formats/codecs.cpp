// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/codecs.hpp"

#include <fmt/format.h>
#include <sluice/abi/record.h>

#include "codec/binary/avro/avro.hpp"
#include "runtime/modules/formats/column_types.hpp"
#include "runtime/modules/formats/connect_json.hpp"
#include "runtime/modules/formats/csv_codec.hpp"
#include "runtime/modules/formats/flatbuffers.hpp"
#include "runtime/modules/formats/framing.hpp"
#include "runtime/modules/formats/json_schema.hpp"
#include "runtime/modules/formats/protobuf.hpp"
#include "runtime/modules/formats/registry_settings.hpp"
#include "runtime/modules/formats/row_schema.hpp"
#include "runtime/modules/formats/schema_codec.hpp"

namespace sluice::format {
namespace {

using std::filesystem::path;
using transform::KeyKind, transform::Keys, transform::optional_key, transform::ranged_key;

// Reads the configuration of one SchemaCodec. A key is declared only in the configurations that use it.
class SchemaCodecBuilder {
 public:
  SchemaCodecBuilder(transform::Options& options, transform::Direction direction, const path& base_dir)
      : options_(options), base_dir_(base_dir), encodes_(direction == transform::Direction::kEncode) {}

  std::unique_ptr<transform::Codec> avro() {
    read_registry("AVRO");
    std::shared_ptr<const AvroTypes> reader;
    const AvroOptions chosen = avro_options();
    if (!encodes_) {
      static const Keys kAvroDecoderKeys{optional_key("reader_schema")};
      options_.declare(kAvroDecoderKeys);
      load("reader_schema", [&](const path& file) { reader = std::make_shared<AvroTypes>(valid_avro(text_of(file))); });
    }
    read_column_types();
    settings_.parse = [reader, chosen, framed = settings_.registry.has_value(),
                       described = settings_.column_types || settings_.default_column_types](const SchemaTexts& texts) {
      std::unique_ptr<Schema> schema;
      if (described) schema = std::make_unique<DescribedAvroSchema>(texts, reader, chosen);
      if (!described) schema = std::make_unique<AvroSchema>(texts, reader, chosen);
      schema = with_row_schema(std::move(schema), texts);
      return framed ? with_confluent_bytes(std::move(schema)) : std::move(schema);
    };
    load("schema", [&](const path& file) {
      settings_.schema = settings_.parse(valid_avro(text_of(file)));
      record_name_ = avro_record_name(settings_.schema->registry_text());
    });
    return finish("Avro", SLUICE_FORMAT_AVRO);
  }

  std::unique_ptr<transform::Codec> protobuf() {
    read_registry("PROTOBUF");
    ProtobufOptions chosen{
        .framed = settings_.registry.has_value(), .encodes = encodes_, .ignore_unknown_fields = ignores_unknown_fields()};
    chosen.connect_types = converts_connect_types();
    read_column_types();
    if (encodes_ || !chosen.framed) {
      static const Keys kProtobufMessageKeys{optional_key("message")};
      options_.declare(kProtobufMessageKeys);
      record_name_ = chosen.message = text("message");
    }
    settings_.parse = [chosen](const SchemaTexts& texts) { return parse_protobuf_schema(texts, chosen); };
    load("schema", [&](const path& file) { settings_.schema = load_protobuf_schema(file, chosen); });
    return finish("Protobuf", SLUICE_FORMAT_PROTOBUF);
  }

  std::unique_ptr<transform::Codec> json_schema() {
    read_registry("JSON");
    if (!settings_.registry) options_.reject("registry", R"(json_schema needs a "registry" URL; for unframed payloads, use "json")");
    settings_.parse = parse_json_schema;
    load("schema", [&](const path& file) {
      settings_.schema = parse_json_schema({text_of(file)});
      record_name_ = json_schema_title(settings_.schema->registry_text());
    });
    // With its framing, a payload is not JSON.
    return finish("JSON Schema", SLUICE_FORMAT_RAW);
  }

  std::unique_ptr<transform::Codec> flatbuffers() {
    static const Keys kFlatbuffersKeys{optional_key("root_type"), transform::required_key("schema")};
    options_.declare(kFlatbuffersKeys);
    const std::string root_type = text("root_type");
    const bool ignore = ignores_unknown_fields();
    load("schema", [&](const path& file) { settings_.schema = parse_flatbuffers_schema(text_of(file), root_type, ignore); });
    return finish("FlatBuffers", SLUICE_FORMAT_FLATBUFFERS);
  }

 private:
  static SchemaText text_of(const path& file) { return {file.string(), read_schema_text(file)}; }
  std::string text(std::string_view key) { return std::string(options_.text(key)); }
  bool ignores_unknown_fields() {
    static const Keys kEncoderKeys{optional_key("ignore_unknown_fields", KeyKind::kBool, "false")};
    if (encodes_) options_.declare(kEncoderKeys);
    return encodes_ && options_.flag("ignore_unknown_fields");
  }

  bool converts_connect_types() {
    static const Keys kConnectTypeKeys{optional_key("connect_types", KeyKind::kBool, "false")};
    if (!encodes_) options_.declare(kConnectTypeKeys);
    return !encodes_ && options_.flag("connect_types");
  }
  void read_column_types() {
    static const Keys kColumnTypeKeys{optional_key("column_types", KeyKind::kBool)};
    if (!encodes_) options_.declare(kColumnTypeKeys);
    settings_.column_types = !encodes_ && options_.flag("column_types");
    settings_.default_column_types = !encodes_ && options_.find("column_types") == nullptr;
  }
  AvroOptions avro_options() {
    static const Keys kUnionInputKeys{transform::choice_key("unions", {"plain", "named"})};
    static const Keys kUnionOutputKeys{transform::choice_key("unions", {"plain", "named", "first_match"})};
    options_.declare(encodes_ ? kUnionOutputKeys : kUnionInputKeys);
    AvroOptions chosen{.ignore_unknown_fields = ignores_unknown_fields(), .connect_types = converts_connect_types()};
    if (text("unions") == "named") chosen.unions = AvroUnions::kNamed;
    if (text("unions") == "first_match") chosen.unions = AvroUnions::kFirstMatch;
    return chosen;
  }
  static SchemaTexts valid_avro(SchemaText text) {
    SchemaTexts texts{std::move(text)};
    validate_avro(AvroTypes(texts));
    return texts;
  }

  // Calls `use` if the key names a file.
  void load(std::string_view key, const std::function<void(const path&)>& use) {
    if (options_.find(key) == nullptr) return;
    const path file = base_dir_ / text(key);
    try {
      use(file);
    } catch (const FormatError& e) {
      options_.reject(key, fmt::format("{}: {}", file.string(), e.what()));
    }
  }

  void read_registry(const char* schema_type) {
    static const Keys kSchemaSourceKeys{optional_key("registry"), optional_key("schema")};
    options_.declare(kSchemaSourceKeys);
    if (options_.find("registry") == nullptr) return;
    RegistrySettings registry = read_registry_settings(options_, base_dir_);
    registry.schema_type = schema_type;
    settings_.registry.emplace(std::move(registry));

    const bool has_file = options_.find("schema") != nullptr;
    if (!encodes_) {
      if (has_file)
        options_.reject("schema", "with a registry, each payload names its schema; remove \"schema\", or use Avro's \"reader_schema\"");
      return;
    }
    static const Keys kRegisterFileKeys{optional_key("subject"), optional_key("auto_register", KeyKind::kBool, "true")};
    static const Keys kUseVersionKeys{optional_key("subject"), ranged_key("version", KeyKind::kInteger, "", 1, INT32_MAX)};
    options_.declare(has_file ? kRegisterFileKeys : kUseVersionKeys);
    if (has_file) {
      settings_.auto_register = options_.flag("auto_register");
    } else {
      settings_.version = options_.integer("version");
    }
  }

  void read_subject() {
    if (options_.find("subject") == nullptr) return;
    try {
      settings_.subject = SubjectTemplate(options_.text("subject"), record_name_);
    } catch (const FormatError& e) {
      options_.reject("subject", e.what());
    }
    if (settings_.subject.empty()) options_.reject("subject", R"("subject" cannot be empty; omit it to use the topic's subject)");
    if (settings_.subject.reads_headers() && settings_.schema)
      options_.reject("subject", R"(a subject with {header.NAME} chooses a registered schema; remove "schema")");
  }

  std::unique_ptr<transform::Codec> finish(std::string_view name, std::uint16_t format) {
    if (settings_.registry && encodes_) read_subject();
    if (!settings_.schema && !settings_.registry)
      options_.reject("schema", fmt::format("{} needs a \"schema\" file or a \"registry\" URL", name));
    settings_.name = name;
    settings_.format = format;
    return std::make_unique<SchemaCodec>(std::move(settings_));
  }

  transform::Options& options_;
  const path& base_dir_;
  bool encodes_;
  std::string record_name_;  // for {record} in the subject
  SchemaCodec::Settings settings_{};
};

}  // namespace

transform::CodecFactory make_codec_factory(const std::filesystem::path& base_dir) {
  return
      [base_dir](std::string_view type, transform::Options& options, transform::Direction direction) -> std::unique_ptr<transform::Codec> {
        if (type == "csv") return make_csv_codec(options, direction);
        if (type == "connect_json") return make_connect_json_codec(options, direction);
        SchemaCodecBuilder builder(options, direction, base_dir);
        if (type == "avro") return builder.avro();
        if (type == "protobuf") return builder.protobuf();
        if (type == "json_schema") return builder.json_schema();
        return type == "flatbuffers" ? builder.flatbuffers() : nullptr;
      };
}

}  // namespace sluice::format
