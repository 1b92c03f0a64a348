// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/connect_chain.hpp"

#include <fmt/format.h>
#include <sluice/abi/record.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <sluice/change/headers.hpp>

#include "codec/value/json.hpp"
#include "core/base/clock.hpp"
#include "core/entry/limits.hpp"
#include "runtime/base/text.hpp"
#include "runtime/changes/records.hpp"
#include "runtime/modules/connect/smt/avro/avro_converter.hpp"
#include "runtime/modules/connect/smt/avro/avro_headers.hpp"
#include "runtime/modules/connect/smt/converter.hpp"
#include "runtime/modules/connect/smt/nested_row.hpp"
#include "runtime/modules/connect/smt/smt.hpp"
#include "runtime/modules/connect/smt/table_row.hpp"
#include "runtime/modules/formats/framing.hpp"
#include "runtime/transform/columns/originals.hpp"
#include "runtime/transform/event.hpp"
#include "runtime/transform/hiding/row_copies.hpp"

namespace sluice::smt {
namespace {

using format::member;
using transform::Chain, transform::Transformed;

constexpr std::size_t kSmtsMax = 100;  // bounds the nesting that HoistField can add
constexpr std::string_view kVerbatimStreamName = "kafka";
// These describe the input's columns, so they are wrong for a changed value.
constexpr std::array kColumnHeaders{cdc::kColumnsHeader, cdc::kConnectColumnsHeader, cdc::kTypesHeader, cdc::kTableSchemaHeader,
                                    cdc::kRowSchemaHeader};

// Sluice's own types are in lower case.
bool is_class_name(const Value& table) {
  const std::string_view type = table.is(Kind::kObject) ? member(table, "type").text() : table.text();
  return type.starts_with("org.") || type.starts_with("io.") || type.starts_with("com.") || Converter::class_named(type) ||
         (table.is(Kind::kObject) && type.size() > 1 && std::isupper(static_cast<unsigned char>(type[0])) != 0 &&
          std::islower(static_cast<unsigned char>(type[1])) != 0);
}

// Maps a Kafka name as the Kafka API does. The result has no stream if that is `own_stream`.
std::string routed_topic(std::string_view name, std::string_view own_stream) {
  static const RE2 kLegal(R"([A-Za-z0-9._-]{1,249})");
  static const RE2 kSplit(R"(([A-Za-z0-9][\w-]*)\.([A-Za-z0-9][\w.-]*))");
  const std::string text(name);
  if (!RE2::FullMatch(text, kLegal))
    throw DataError(fmt::format("\"{}\" is not a topic name; use 1 to 249 letters, digits, '.', '_' and '-'", clean_text(name, 80)));
  std::string stream;
  std::string topic;
  if (!RE2::FullMatch(text, kSplit, &stream, &topic) || stream == kVerbatimStreamName) {
    stream = kVerbatimStreamName;
    topic = text;
  }
  return stream == own_stream && std::isalnum(static_cast<unsigned char>(topic.front())) != 0 ? topic : stream + '/' + topic;
}

// A source may name a topic of another stream as STREAM/TOPIC.
std::string kafka_name_of_input(std::string_view stream, std::string_view topic) {
  if (const std::size_t slash = topic.find('/'); slash != std::string_view::npos) {
    stream = topic.substr(0, slash);
    topic.remove_prefix(slash + 1);
  }
  return stream == kVerbatimStreamName ? std::string(topic) : fmt::format("{}.{}", stream, topic);
}

// No topic gets this name, so Connect does not check its characters.
std::string sink_route(std::string_view name) {
  constexpr std::size_t kBytesMax = 1024;
  if (name.empty() || name.size() > kBytesMax)
    throw DataError(fmt::format("the routed topic name has {} bytes; it must have 1 to {}", name.size(), kBytesMax));
  return fmt::format("{}{}", transform::kSinkRouteMark, name);
}

struct SmtStage {
  std::string name{};
  Smt apply{};
  bool is_for_key = false;
  Predicate predicate{};
  bool negate = false;
  Names hidden{};  // the fields that it masks or removes
};

void choose_smt_class(Settings& settings, SmtStage& stage) {
  const std::string_view type = settings.require("type");
  std::vector<std::string> known;
  for (const auto group : {field_smts, value_smts, record_smts, debezium_smts}) {
    const std::string package = group == debezium_smts ? "io.debezium.transforms." : "org.apache.kafka.connect.transforms.";
    for (const SmtClass& each : group()) {
      for (const std::string_view side : each.has_sides ? Names{"$Key", "$Value"} : Names{""}) {
        const std::string& name = known.emplace_back(fmt::format("{}{}", each.name, side));
        if (type != name && type != (each.package.empty() ? package : std::string(each.package)) + name) continue;
        stage.is_for_key = side == "$Key";
        stage.apply = each.make(settings);
        if (each.name == "MaskField") stage.hidden = settings.list("fields");
        if (each.name == "ReplaceField") stage.hidden = settings.list(settings.find("exclude") ? "exclude" : "blacklist");
        return;
      }
    }
  }
  settings.reject("type",
                  fmt::format("cannot be \"{}\" in a connector that uses Connect's classes; {}", type, transform::suggest(type, known)));
}

// Connect's classes see only the top level of a value, and ignore a missing field. This notes the fields that they have passed in the
// clear.
class MissedFields {
 public:
  // Call it before the stage is applied to `target`.
  void note(const SmtStage& stage, const Datum& target, Arena& arena) {
    for (const std::string_view name : stage.hidden) {
      if (transform::has_nested_field(target.value, name, arena)) {
        missed_.emplace_back(&stage, name);
      } else if (target.value.find(name) != nullptr) {
        std::erase_if(missed_, [&](const auto& miss) {
          const auto& [earlier, path] = miss;
          const bool is_same = path == name || (path.ends_with(name) && path[path.size() - name.size() - 1] == '.');
          return is_same && earlier->is_for_key == stage.is_for_key;
        });
      }
    }
  }

  // Throws DataError unless a later stage has hidden each missed field. Sets `step` to the stage that missed it.
  void check(std::string_view& step) const {
    if (missed_.empty()) return;
    step = missed_.front().first->name;
    throw DataError(
        fmt::format("the field '{}' would pass in the clear, because the transform sees only top-level fields; put "
                    "ExtractNewRecordState or Flatten before it",
                    missed_.front().second));
  }

 private:
  std::vector<std::pair<const SmtStage*, std::string_view>> missed_;
};

class ConnectChain final : public Chain {
 public:
  // Throws SettingError.
  ConnectChain(std::string_view config_json, const transform::ChainOptions& options, const std::vector<std::string>& streams, bool is_sink)
      : is_sink_(is_sink) {
    const Value config = format::from_json(config_json, configuration_);
    const Value steps = steps_ = member(config, "transforms");
    if (!is_null(steps) && (!steps.is(Kind::kArray) || steps.items().size() > kSmtsMax))
      throw SettingError("/transforms", fmt::format("\"transforms\" must be a list of at most {} tables; write [[transforms]]", kSmtsMax));
    for (const Value& step : steps.items()) add_stage(step);
    read_formats(config, options);
    if (!streams.empty()) stream_ = streams.front();
  }

  void run(std::span<const RecordView> records, const transform::RunOptions& options, const Receiver& receive) override {
    const TimestampUs now = system_clock().wall();
    const std::string_view stream = options.stream.empty() ? stream_ : options.stream;
    const std::string topic = kafka_name_of_input(stream, options.topic);
    std::optional<transform::Failure> outage;  // of a registry, which is not asked again in this batch
    for (const auto& avro : avro_converters_) avro->start_batch();
    for (std::size_t i = 0; i < records.size(); ++i) {
      if (outage) {
        receive(i, {.failure = outage});
        continue;
      }
      arena_.reset();
      schemas_.trim();
      Transformed result;
      transform::Output output{records[i], options.topic};
      TimestampUs time = records[i].origin_timestamp;
      if (time.value() == 0) time = options.stored_at.empty() ? now : options.stored_at[i];
      Message message{.arena = arena_, .schemas = schemas_, .topic = topic, .timestamp_ms = time.value() / 1000};
      if (!options.places.empty()) {
        message.partition = options.places[i].partition;
        message.offset = options.places[i].offset;
      }
      try {
        transform_record(output.record, message, options.trace ? &result.trace : nullptr);
        if (!message.is_dropped) {
          encode(message, output.record);
          step_ = "output of the transforms";
          if (message.topic != topic)
            output.topic = arena_.copy(is_sink_ ? sink_route(message.topic) : routed_topic(message.topic, stream));
          if (message.timestamp_ms != time.value() / 1000) output.record.origin_timestamp = TimestampUs(message.timestamp_ms * 1000);
          result.outputs = {&output, 1};
        }
      } catch (const DataError& e) {
        result.failure = transform::Failure{std::string(step_), Error(Errc::kDecode, e.what())};
      } catch (const format::RegistryError& e) {
        result.failure = outage =
            transform::Failure{std::string(step_), Error(Errc::kTimeout, fmt::format("schema registry: {}", e.what()))};
      }
      if (encoder_ && !result.outputs.empty()) {
        encoder_->run({&output.record, 1}, {.topic = output.topic}, [&](std::size_t, const Transformed& encoded) {
          if (encoded.failure && encoded.failure->error.kind() == ErrorKind::kRetry) outage = encoded.failure;
          receive(i, {.outputs = encoded.outputs, .failure = encoded.failure, .trace = result.trace});
        });
      } else {
        receive(i, result);
      }
    }
    position_ += records.size();
  }

  [[nodiscard]] std::uint64_t position() const override { return position_; }
  void forget_from(std::uint64_t /*position*/) override {}
  [[nodiscard]] bool routes() const override { return routes_ && !is_sink_; }
  [[nodiscard]] bool is_stateless() const override { return !encoder_ && avro_converters_.empty(); }
  std::vector<transform::FieldReport> take_field_reports() override { return {}; }
  void cancel() override {
    if (encoder_) encoder_->cancel();
    for (const auto& avro : avro_converters_) avro->cancel();
  }

 private:
  void add_stage(const Value& table) {
    const std::string pointer = fmt::format("/transforms/{}", stages_.size());
    Settings settings(table, pointer, configuration_, "predicate");
    const std::string_view type = settings.require("type");
    SmtStage stage{.name = fmt::format("transforms[{}] ({})", stages_.size(), settings.text("name", type.substr(type.rfind('.') + 1))),
                   .negate = settings.flag("negate", false)};
    choose_smt_class(settings, stage);
    settings.finish();
    if (const Value* const given = table.find("predicate")) {
      Settings predicate(*given, pointer + "/predicate", configuration_);
      stage.predicate = read_predicate(predicate);
      predicate.finish();
    } else if (stage.negate) {
      settings.reject("negate", R"(needs a "predicate")");
    }
    routes_ = routes_ || type.ends_with("Router") || !settings.text("route.by.field").empty();
    for (const std::string_view key : {"partition.field", "offset.field"}) {
      if (!is_sink_ && settings.find(key)) settings.reject(key, "is only for sinks, because a source's record has not been stored yet");
    }
    stages_.push_back(std::move(stage));
  }

  Converter read_converter(std::string_view key, const Value& table, const transform::ChainOptions& options) {
    const std::string pointer = fmt::format("/{}", key);
    const auto kind = Converter::class_named(table.is(Kind::kObject) ? member(table, "type").text() : table.text());
    const AvroConverter::Role role{.is_key = key.contains("_key_"), .is_input = key.starts_with("input")};
    if (kind == Converter::Class::kBson && role.is_input)
      throw SettingError(pointer, "BsonConverter only writes; it cannot be an input format");
    if (kind == Converter::Class::kAvro)
      return {.kind = *kind,
              .avro = avro_converters_.emplace_back(std::make_shared<AvroConverter>(table, pointer, role, options.directory))};
    Settings settings(table, pointer, configuration_);
    return Converter::read(settings);
  }

  void read_formats(const Value& config, const transform::ChainOptions& options) {
    const auto read = [&](std::string_view key, const Converter& fallback) {
      const bool is_given = config.find(key) != nullptr;
      Converter converter = is_given ? read_converter(key, member(config, key), options) : fallback;
      if (key.starts_with("output") && (converter.kind == Converter::Class::kJsonSimple || converter.kind == Converter::Class::kMsgKey))
        throw SettingError(is_given ? fmt::format("/{}", key) : "",
                           fmt::format("JsonSimpleConverter and MsgKeyConverter only read; set {} to another converter", key));
      return converter;
    };
    if (config.find("input_format") == nullptr)
      throw SettingError(stages_.empty() ? "" : "/transforms",
                         R"(Connect's classes need a converter as input_format, such as "JsonConverter")");
    value_in_ = read("input_format", {});
    key_in_ = read("input_key_format", {});
    key_out_ = read("output_key_format", key_in_);
    const Value* const output = config.find("output_format");
    if (output == nullptr || is_class_name(*output)) {
      value_out_ = read("output_format", value_in_);
      return;
    }
    if (const std::string_view type = member(*output, "type").text(); type == kTableRowFormat || type == kNestedRowFormat) {
      Settings settings(*output, "/output_format", configuration_);
      table_row_ = type == kTableRowFormat ? read_table_row_format(settings) : read_nested_row_format(settings);
      key_out_ = {};
      return;
    }
    if (member(*output, "type").text() == kAvroHeadersFormat) {
      Settings settings(*output, "/output_format", configuration_);
      table_row_ = read_avro_headers_format(settings);
      value_out_ = {.kind = Converter::Class::kJson, .numeric_decimals = true};
      return;
    }
    // One of Sluice's formats gets the value as connect_json reads it.
    value_out_ = {.kind = Converter::Class::kJson, .use_default = false, .numeric_decimals = true};
    auto encoder = Chain::create(fmt::format(R"({{"input_format":"connect_json","output_format":{}}})", format::to_json(*output)), options);
    if (!encoder) throw SettingError(encoder.error().pointer, encoder.error().message);
    encoder_ = std::move(*encoder);
  }

  // Removes the header that holds the schema id, because it is wrong for the output.
  Datum decode(const Converter& converter, std::optional<Bytes> bytes, HeaderList& headers, Bytes record_key = {}) {
    std::string_view id_header;
    if (converter.avro) {
      const auto holds_id = [&](const auto& header) { return header.first == converter.avro->id_header(); };
      if (const auto last = std::find_if(headers.rbegin(), headers.rend(), holds_id); last != headers.rend()) id_header = last->second;
      std::erase_if(headers, holds_id);
    }
    return converter.decode(bytes ? std::optional(as_text(*bytes)) : std::nullopt, arena_, schemas_, id_header, as_text(record_key));
  }

  void transform_record(const RecordView& record, Message& message, std::vector<transform::StepTrace>* trace) {
    step_ = "input_format";
    if (changes::is_marker(record) || changes::is_part(record))
      throw DataError(
          R"(Connect's transforms cannot read Sluice's change markers or split events; set envelope = "debezium" on the source)");
    for (const HeaderView header : record.headers) message.headers.emplace_back(header.name, as_text(header.value));
    const Datum input = message.value = decode(value_in_, record.payload, message.headers, record.key.value_or(Bytes()));
    step_ = "input_key_format";
    message.key = decode(key_in_, record.key, message.headers);
    transform::Originals originals;
    if (!stages_.empty()) originals.take(message.value.value, transform::Originals::Mode::kHide, steps_, arena_);
    if (trace != nullptr) trace->push_back(traced("input_format", message));
    MissedFields missed;
    for (const SmtStage& stage : stages_) {
      step_ = stage.name;
      if (!stage.predicate || stage.predicate(message) != stage.negate) {
        Datum& target = stage.is_for_key ? message.key : message.value;
        missed.note(stage, target, arena_);
        stage.apply(target, message);
      }
      if (const auto fits = transform::check_memory(arena_); !fits) throw DataError(std::string(fits.error().message()));
      if (trace != nullptr) trace->push_back(traced(stage.name, message));
      if (message.is_dropped) return;
    }
    missed.check(step_);
    originals.restore(message.value.value);
    if (input.schema != message.value.schema || input.value.fields().data() != message.value.value.fields().data())
      std::erase_if(message.headers, [](const auto& header) { return std::ranges::count(kColumnHeaders, header.first) > 0; });
    // transform::keeps_whole_rows() knows none of Connect's classes.
    if (!is_null(message.value.value))
      std::erase_if(message.headers, [](const auto& header) { return header.first == cdc::kWholeRowHeader; });
    step_ = "output_format";
    if (table_row_) table_row_(message);
  }

  transform::StepTrace traced(std::string_view step, const Message& message) {
    if (message.is_dropped) return {std::string(step)};
    const auto shown = [&](const Datum& datum) {
      if (datum.value.is(Kind::kBytes)) return transform::string_or_bytes(datum.value.text());
      try {
        return Converter{.use_default = false, .numeric_decimals = true}.to_json(datum.schema, datum.value, arena_);
      } catch (const DataError&) {
        return Value::string("not valid for JsonConverter");  // a later step or another converter may accept it
      }
    };
    Value headers = Value::object();
    for (const auto& [name, value] : message.headers) headers.append(arena_, name, transform::string_or_bytes(value));
    Value record = Value::object();
    record.append(arena_, "value", shown(message.value));
    record.append(arena_, "key", shown(message.key));
    record.append(arena_, "headers", headers);
    record.append(arena_, "timestamp", Value::integer(arena_, message.timestamp_ms * 1000));
    record.append(arena_, "topic", Value::string(message.topic));
    std::string json;
    if (!transform::write_json(record, json)) json = R"({"value":"too large to show"})";
    return {std::string(step), {json}};
  }

  void encode(const Message& message, RecordView& record) {
    const auto bytes = [](std::optional<std::string_view> text) { return text ? std::optional(as_bytes(*text)) : std::nullopt; };
    step_ = "output_key_format";
    record.key = bytes(key_out_.encode(message.key, arena_, schemas_, message.topic));
    step_ = "output_format";
    record.payload =
        encoder_ && is_null(message.value.value) ? std::nullopt : bytes(value_out_.encode(message.value, arena_, schemas_, message.topic));
    if (value_out_.kind != Converter::Class::kByteArray || value_in_.kind != Converter::Class::kByteArray) {
      record.format = value_out_.kind == Converter::Class::kString ? SLUICE_FORMAT_TEXT : SLUICE_FORMAT_JSON;
      if (value_out_.kind == Converter::Class::kByteArray || value_out_.kind == Converter::Class::kBson) record.format = SLUICE_FORMAT_RAW;
      if (value_out_.avro) record.format = SLUICE_FORMAT_AVRO;
      record.schema_id = value_out_.avro && record.payload ? format::read_frame({}, as_text(*record.payload), false, arena_).id.number : 0;
    }
    Headers headers;
    for (const auto& [name, value] : message.headers) {
      if (const auto added = headers.add_derived(name, as_bytes(value), record.headers); !added)
        throw DataError(std::string(added.error().message()));
    }
    record.headers = HeadersView::from_checked(as_bytes(arena_.copy(as_text(headers.view().encoded()))));
    const std::size_t size =
        record.key.value_or(Bytes()).size() + record.payload.value_or(Bytes()).size() + record.headers.encoded().size();
    if (size > entry::kRecordBytesMax)
      throw DataError(fmt::format("the transformed record has {} bytes; the limit is {} MiB", size, entry::kRecordBytesMax >> 20));
  }

  Arena configuration_;  // the stages point into it
  Value steps_;
  std::vector<SmtStage> stages_;
  Converter key_in_;
  Converter value_in_;
  Converter key_out_;
  Converter value_out_;
  std::vector<std::shared_ptr<AvroConverter>> avro_converters_;
  std::function<void(Message&)> table_row_;
  std::unique_ptr<Chain> encoder_;  // for an output format that is no converter
  std::string stream_{kVerbatimStreamName};
  bool routes_ = false;
  bool is_sink_;
  SchemaCache schemas_;
  Arena arena_;            // reset for each record
  std::string_view step_;  // the step or setting to name in a failure
  std::uint64_t position_ = 0;
};

}  // namespace

transform::Configured<std::unique_ptr<Chain>> create_chain(std::string_view config_json, const transform::ChainOptions& options,
                                                           const std::vector<std::string>& streams, bool is_sink) {
  Arena arena;
  const Value config = transform::parse_json(config_json, arena).value_or(Value());
  if (std::ranges::none_of(config.fields(), is_class_name, &Field::value) &&
      std::ranges::none_of(member(config, "transforms").items(), is_class_name))
    return Chain::create(config_json, options);
  try {
    return std::make_unique<ConnectChain>(config_json, options, streams, is_sink);
  } catch (const SettingError& e) {
    return std::unexpected(transform::ConfigError{e.pointer, e.what()});
  }
}

}  // namespace sluice::smt
