// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/plan.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "codec/value/json.hpp"
#include "runtime/transform/fields/field_watch.hpp"
#include "runtime/transform/whole_rows.hpp"

namespace sluice::transform {
namespace {

struct NamedCodec {
  std::string_view type;
  std::unique_ptr<Codec> codec;
};

NamedCodec read_codec(Options& root, std::string_view key, const ChainOptions& chain, Arena& arena) {
  const Direction direction = key.starts_with("input") ? Direction::kDecode : Direction::kEncode;
  const Value given = root.get(key);
  const bool is_table = given.is(Kind::kObject);
  if (!is_table && !given.is(Kind::kString)) root.reject(key, fmt::format("\"{}\" must be a string, not {}", key, describe(given.kind())));
  Value table = is_table ? given : Value::object();
  if (!is_table) table.append(arena, "type", Value::string(given.text()));
  if (table.find("type") == nullptr) root.reject(key, fmt::format("{} needs a \"type\", such as \"json\" or \"avro\"", key));
  Options options(table, root.pointer(key));
  static const Keys kFormatKeys{required_key("type")};
  options.declare(kFormatKeys);
  const std::string_view type = options.text("type");
  auto codec = make_builtin_codec(type);
  if (!codec && chain.codecs) codec = chain.codecs(type, options, direction);
  if (!codec && options.ok()) {
    std::vector<std::string> known{"auto", "json", "text", "raw"};
    known.insert(known.end(), kFactoryFormats.begin(), kFactoryFormats.end());
    options.reject("type", fmt::format("unknown format \"{}\"; {}", type, suggest(type, known)));
  }
  if (const auto finished = options.finish(); !finished)
    root.reject({is_table ? finished.error().pointer : root.pointer(key), finished.error().message});
  return {type, std::move(codec)};
}

KeyFormats read_key_formats(Options& root, const ChainOptions& chain, Arena& arena) {
  static const Keys kKeyFormatKeys{optional_key("input_key_format", KeyKind::kAny), optional_key("output_key_format", KeyKind::kAny)};
  root.declare(kKeyFormatKeys);
  const auto read = [&](std::string_view key) {
    NamedCodec named = root.find(key) != nullptr ? read_codec(root, key, chain, arena) : NamedCodec{"auto", nullptr};
    if (named.codec) named.codec->use_for_keys();
    return named;
  };
  NamedCodec input = read("input_key_format");
  NamedCodec output = read("output_key_format");
  const bool keeps_unmodified = input.codec && make_builtin_codec(input.type) && output.type == "auto";
  return {std::move(input.codec), std::move(output.codec), keeps_unmodified};
}

// Any step can write to $topic. It then names it in `target`, in `fields`, or as a key of a table.
bool may_write_topic(const Value& step) {
  const auto is_topic = [](const Value& value) { return value.text() == "$topic"; };
  return std::ranges::any_of(step.fields(), [&](const Field& option) {
    const Value& value = option.value;
    if (value.find("$topic") != nullptr) return true;
    if (option.name != "target" && option.name != "fields") return false;
    return is_topic(value) || std::ranges::any_of(value.items(), is_topic) || std::ranges::any_of(value.fields(), is_topic, &Field::value);
  });
}

// Computed times and UUIDs must rise with the order of the records.
bool is_stateless_step(const Value& step) {
  const auto type = std::ranges::find(step_types(), step.find("type")->text(), &StepType::name);
  return type != step_types().end() && type->is_stateless && step.find("computed") == nullptr;
}

// A column that an earlier step makes from an optional field is optional too. A step that hides data reports every field that it misses.
void allow_optional_fields(std::span<const Stage> stages) {
  if (stages.back().hides) return;
  for (const auto& watch : stages.back().watches) {
    watch->allow_missing_in_documents();
    const auto names_it = [&](const Stage& stage) { return std::ranges::count(stage.watches, watch->path(), &FieldWatch::path) > 0; };
    if (watch->path().starts_with("after.") && std::ranges::any_of(stages.first(stages.size() - 1), names_it)) watch->allow_missing();
  }
}

Configured<void> add_stage(Plan& plan, const Value& table, const ChainOptions& chain) {
  const std::string pointer = fmt::format("/transforms/{}", plan.stages.size());
  if (table.find("type") == nullptr)
    return std::unexpected(ConfigError{pointer, R"(a transform needs a "type", such as "filter" or "jq")"});
  Options options(table, pointer);
  plan.stages.push_back(Stage::read(options, plan.steps.items(), plan.stages.size(), chain, plan.events.get()));
  allow_optional_fields(plan.stages);
  plan.routes = plan.routes || plan.stages.back().markers == MarkerRule::kRoute || may_write_topic(table);
  plan.is_stateless = plan.is_stateless && is_stateless_step(table);
  auto finished = options.finish();
  if (finished) plan.schemas.add_step(table);
  return finished;
}

}  // namespace

void Plan::for_each_codec(void (Codec::*action)()) const {
  for (Codec* const codec : {decoder.get(), encoder.get(), keys.decoder.get(), keys.encoder.get()}) {
    if (codec != nullptr) (codec->*action)();
  }
}

Configured<Plan> Plan::compile(std::string_view config_json, const ChainOptions& chain) {
  Plan plan;
  const auto config = parse_json(plan.configuration.copy(config_json), plan.configuration);
  if (!config) return std::unexpected(ConfigError{"", config.error().message()});
  Options root(*config, "");
  static const Keys kChainKeys{optional_key("input_format", KeyKind::kAny, R"("auto")"),
                               optional_key("output_format", KeyKind::kAny, R"("auto")"), optional_key("transforms", KeyKind::kAny),
                               optional_key("describe_fields", KeyKind::kBool, "false"), optional_key("event", KeyKind::kAny)};
  root.declare(kChainKeys);
  auto input = read_codec(root, "input_format", chain, plan.configuration);
  auto output = read_codec(root, "output_format", chain, plan.configuration);
  plan.keys = read_key_formats(root, chain, plan.configuration);
  if (const Value* const setting = root.find("event")) {
    auto rule = EventRule::read(*setting);
    if (!rule) return std::unexpected(rule.error());
    plan.events = std::make_unique<StepEvents>(*std::move(rule), root.get("transforms"));
    plan.tolerates_text = input.type == "auto";
  }
  if (const Value* const list = root.find("transforms")) {
    if (!list->is(Kind::kArray)) root.reject("transforms", "\"transforms\" must be a list of tables; write [[transforms]]");
    plan.steps = *list;
    for (const Value& table : list->items()) {
      if (const auto added = add_stage(plan, table, chain); !added) root.reject(added.error());
    }
  }
  if (root.flag("describe_fields")) plan.schemas.describe_known_fields();
  if (const auto finished = root.finish(); !finished) return std::unexpected(finished.error());
  plan.decoder = std::move(input.codec);
  plan.connect = dynamic_cast<ConnectCodec*>(plan.decoder.get());
  plan.encoder = std::move(output.codec);
  plan.builtin_input = make_builtin_codec(input.type) != nullptr;
  plan.is_stateless =
      plan.is_stateless && plan.builtin_input && make_builtin_codec(output.type) && !plan.keys.decoder && !plan.keys.encoder;
  plan.keeps_unmodified = plan.builtin_input && output.type == "auto";
  const Value input_table = root.get("input_format");
  const Value* const connect_types = input_table.find("connect_types");
  const bool converts = input.type == "connect_json" || (connect_types != nullptr && connect_types->is_true());
  plan.marks_database_text = converts && make_builtin_codec(output.type) != nullptr;
  plan.schemas.set_formats(plan.builtin_input, make_builtin_codec(output.type) != nullptr);
  plan.keeps_whole_rows = transform::keeps_whole_rows(config_json);
  plan.is_identity = plan.stages.empty() && input.type == "auto" && output.type == "auto";
  return plan;
}

}  // namespace sluice::transform
