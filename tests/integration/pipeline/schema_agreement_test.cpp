// SPDX-License-Identifier: Apache-2.0
// Three judge a connector's configuration: the JSON Schema that the plugin tells (by valijson), the host before it starts anything, and the
// plugin's own binding when it opens. For generated configurations of every connector they say the same.
#include <gtest/gtest.h>

#include <array>
#include <boost/json.hpp>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <iostream>
#include <limits>
#include <memory>
#include <optional>
#include <random>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/duration.hpp>
#include <sluice/size.hpp>

#include "core/base/random.hpp"
#include "runtime/config/json_schema.hpp"
#include "runtime/config/plugin_config.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/plugin/loaded_plugin.hpp"
#include "tests/abi/plugin_files.hpp"

namespace sluice::agreement {
namespace {

namespace json = boost::json;

constexpr int kRounds = 150;

// A key that the schema knows, with the way to it.
struct Property {
  std::vector<std::string> path;
  json::object schema;
  bool is_required;
};

std::string text_at(const json::object& object, std::string_view key) {
  const json::value* found = object.if_contains(key);
  return found != nullptr && found->is_string() ? std::string(found->get_string()) : std::string();
}

json::value json_text(std::string_view text) {
  return json::string(text.data(), text.size());
}

void add_properties(const json::object& schema, const std::vector<std::string>& prefix, std::vector<Property>& out) {
  const json::value* properties = schema.if_contains("properties");
  if (properties == nullptr) return;
  const json::value* required = schema.if_contains("required");
  for (const auto& member : properties->get_object()) {
    std::vector<std::string> path = prefix;
    path.emplace_back(member.key());
    const json::object& described = member.value().get_object();
    if (described.contains("properties")) {
      add_properties(described, path, out);
      continue;
    }
    const bool is_required = required != nullptr && std::ranges::any_of(required->get_array(), [&](const json::value& name) {
                               return name.get_string() == std::string_view(member.key());
                             });
    out.push_back({std::move(path), described, is_required});
  }
}

void put_at(json::object& config, const std::vector<std::string>& path, json::value value) {
  json::object* at = &config;
  for (std::size_t i = 0; i + 1 < path.size(); ++i) at = &at->emplace(path[i], json::object()).first->value().get_object();
  at->insert_or_assign(path.back(), std::move(value));
}

config::Tree tree_of(const json::value& value) {
  if (const auto* object = value.if_object()) {
    config::Tree::Table table;
    for (const auto& member : *object)
      table.push_back({.key = std::string(member.key()), .key_origin = {}, .value = tree_of(member.value())});
    return {std::move(table), {}};
  }
  if (const auto* array = value.if_array()) {
    config::Tree::Array items;
    for (const json::value& item : *array) items.push_back(tree_of(item));
    return {std::move(items), {}};
  }
  if (const auto* text = value.if_string()) return {std::string(*text), {}};
  if (const auto* flag = value.if_bool()) return {*flag, {}};
  if (const auto* number = value.if_double()) return {*number, {}};
  return {value.to_number<std::int64_t>(), {}};
}

// Makes values for the schema of a leaf, list or map, as the SDK writes them.
class Values {
 public:
  explicit Values(SeededRandom& random) : random_(random) {}

  [[nodiscard]] json::value valid(const json::object& schema) {
    const std::string type = text_at(schema, "type");
    if (type == "boolean") return random_.below(2) == 0;
    if (type == "integer") return between(schema.at("minimum").to_number<std::int64_t>(), schema.at("maximum").to_number<std::int64_t>());
    if (type == "number") return schema.at(random_.below(2) == 0 ? "minimum" : "maximum");
    if (type == "array")
      return list(schema, between(count(schema, "minItems"), std::min(count(schema, "maxItems"), count(schema, "minItems") + 3)));
    if (type == "object")
      return map(schema,
                 between(count(schema, "minProperties"), std::min(count(schema, "maxProperties"), count(schema, "minProperties") + 3)));
    if (const json::value* choices = schema.if_contains("enum")) return choices->get_array()[random_.below(choices->get_array().size())];
    if (const auto limits = measured(schema)) return written(schema, between(limits->min, limits->max));
    const std::int64_t min = count(schema, "minLength");
    const std::int64_t max = count(schema, "maxLength");
    return json_text(text(random_.below(4) == 0 ? max : between(min, std::min(max, min + 12))));
  }
  [[nodiscard]] json::value of_another_type(const json::object& schema) {
    const std::string type = text_at(schema, "type");
    if (type == "string") return random_.below(2) == 0 ? json::value(7) : json::value(true);
    if (type == "array") return random_.below(2) == 0 ? json::value("x") : json::value(json::array{true, 7});
    if (type == "integer" && random_.below(2) == 0) return 1.5;
    return "x";
  }
  // Nothing: no value is.
  [[nodiscard]] std::optional<json::value> out_of_range(const json::object& schema) {
    const std::string type = text_at(schema, "type");
    if (type == "integer")
      return beyond({schema.at("minimum").to_number<std::int64_t>(), schema.at("maximum").to_number<std::int64_t>()}, true);
    if (type == "number") return schema.at("maximum").to_number<double>() + 1;
    if (type == "array") return made(schema, "minItems", "maxItems", [&](std::int64_t n) { return json::value(list(schema, n)); });
    if (type == "object" && map_values(schema).contains("enum") && random_.below(2) == 0) return json::object{{"k0", "none of them"}};
    if (type == "object")
      return made(schema, "minProperties", "maxProperties", [&](std::int64_t n) { return json::value(map(schema, n)); });
    if (schema.contains("enum")) return "none of them";
    if (const auto limits = measured(schema)) {
      const auto value = beyond(*limits, false);
      return value ? std::optional(written(schema, value->get_int64())) : std::nullopt;
    }
    if (type == "string") return made(schema, "minLength", "maxLength", [this](std::int64_t n) { return json_text(text(n)); });
    return std::nullopt;
  }
  // Limits that only the host and the binding know: valijson has no durations and sizes.
  [[nodiscard]] static bool is_measured(const json::object& schema) { return measured(schema).has_value(); }

 private:
  struct Limits {
    std::int64_t min;
    std::int64_t max;
  };
  static std::int64_t count(const json::object& schema, std::string_view key) { return schema.at(key).to_number<std::int64_t>(); }
  static std::optional<Limits> measured(const json::object& schema) {
    const std::string min = text_at(schema, "x-sluice-minimum");
    const std::string max = text_at(schema, "x-sluice-maximum");
    if (min.empty()) return std::nullopt;
    if (text_at(schema, "format") == "sluice-duration") return Limits{parse_duration(min)->count(), parse_duration(max)->count()};
    return Limits{static_cast<std::int64_t>(parse_size(min)->bytes), static_cast<std::int64_t>(parse_size(max)->bytes)};
  }
  static json::value written(const json::object& schema, std::int64_t value) {
    return json_text(std::to_string(value) + (text_at(schema, "format") == "sluice-duration" ? "ms" : "B"));
  }
  std::int64_t between(std::int64_t min, std::int64_t max) {
    if (min == max || random_.below(4) == 0) return min;
    if (random_.below(4) == 0) return max;
    return min + static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(max - min)));
  }
  std::optional<json::value> beyond(Limits limits, bool is_signed) {
    const bool has_below = limits.min > (is_signed ? std::numeric_limits<std::int64_t>::min() : 0);
    const bool has_above = limits.max < std::numeric_limits<std::int64_t>::max();
    if (has_below && (!has_above || random_.below(2) == 0)) return limits.min - 1;
    return has_above ? std::optional<json::value>(limits.max + 1) : std::nullopt;
  }
  std::optional<json::value> made(const json::object& schema, std::string_view min, std::string_view max,
                                  const std::function<json::value(std::int64_t)>& make) {
    const auto value = beyond({count(schema, min), count(schema, max)}, false);
    return value ? std::optional(make(value->get_int64())) : std::nullopt;
  }
  std::string text(std::int64_t characters) {
    static constexpr std::array<std::string_view, 5> kCharacters{"a", "7", "/", "é", "水"};
    std::string out;
    for (std::int64_t i = 0; i < characters; ++i) out += kCharacters[random_.below(kCharacters.size())];
    return out;
  }
  json::array list(const json::object& schema, std::int64_t entries) {
    const bool of_integers = text_at(schema.at("items").as_object(), "type") == "integer";
    json::array out;
    for (std::int64_t i = 0; i < entries; ++i) out.push_back(of_integers ? json::value(i) : json_text("/" + text(3)));
    return out;
  }
  static const json::object& map_values(const json::object& schema) { return schema.at("additionalProperties").as_object(); }
  json::object map(const json::object& schema, std::int64_t entries) {
    const json::object& values = map_values(schema);
    json::object out;
    for (std::int64_t i = 0; i < entries; ++i)
      out.emplace("k" + std::to_string(i), values.contains("enum") ? valid(values) : json_text(text(3)));
    return out;
  }

  SeededRandom& random_;
};

// A connector of one library, and who judges its configuration.
class Judged {
 public:
  Judged(std::shared_ptr<plugin::LoadedPlugin> plugin, const plugin::ConnectorDescriptor& connector)
      : plugin_(std::move(plugin)), connector_(connector), schema_(json::parse(connector.config_schema_json).get_object()) {
    add_properties(schema_, {}, properties_);
  }
  [[nodiscard]] const std::vector<Property>& properties() const { return properties_; }

  [[nodiscard]] bool passes_schema(const json::object& config) const {
    std::vector<config::Finding> findings;
    config::judge_by_json_schema({.json = json::serialize(config), .origins = {}}, connector_.config_schema_json, findings);
    return findings.empty();
  }
  // As the host does it when it reads a connector's file.
  [[nodiscard]] bool passes_host(const json::object& config) const {
    std::vector<config::Finding> findings;
    config::Tree tree = tree_of(config);
    const auto schema = config::schema_from_json(connector_.config_schema_json);
    config::validate(tree, *schema, "plugin_config", findings);
    const config::PluginConfig crossed = config::to_plugin_config(tree, findings);
    if (!config::has_errors(findings)) config::judge_by_json_schema(crossed, connector_.config_schema_json, findings);
    return !config::has_errors(findings);
  }
  // What the binding has against it. The connector is not opened: random values must not become paths or addresses.
  [[nodiscard]] std::optional<plugin::Outcome> refused_by_binding(const json::object& config) const {
    return plugin_->validate(plugin_->find(connector_.is_sink, connector_.id).value(), json::serialize(config));
  }

  // A configuration that all take, with the required keys alone.
  [[nodiscard]] std::optional<json::object> smallest() const {
    // The search is exponential in the number of keys, so a plain name is tried for all of them first.
    if (auto found = smallest(std::span(kTexts).first(1))) return found;
    return smallest(kTexts);
  }

 private:
  static constexpr std::array kTexts = {"events",      "/nowhere/at/all", "http://127.0.0.1:1/",
                                        "127.0.0.1:0", "host=127.0.0.1",  "mongodb://127.0.0.1:1"};

  [[nodiscard]] std::optional<json::object> smallest(std::span<const char* const> texts) const {
    std::vector<const Property*> required;
    for (const Property& property : properties_) {
      // The schema cannot require a key that has an older name, or a polling source's cursor, which `read_all` replaces.
      const bool is_needed = property.schema.contains("x-sluice-required") || property.path.back() == "cursor_columns";
      if (property.is_required || is_needed) required.push_back(&property);
    }
    if (auto filled = fill(required, {}, texts)) return filled;
    // Some connectors require one of several optional keys.
    required.emplace_back();
    for (const Property& property : properties_) {
      required.back() = &property;
      if (auto filled = fill(required, {}, texts)) return filled;
    }
    return std::nullopt;
  }

  std::optional<json::object> fill(std::span<const Property* const> left, const json::object& config,
                                   std::span<const char* const> texts) const {
    if (left.empty()) return refused_by_binding(config) ? std::nullopt : std::optional(config);
    for (const char* text : texts) {
      json::object next = config;
      const std::string type = text_at(left[0]->schema, "type");
      json::value value = type == "integer" ? left[0]->schema.at("minimum") : json_text(text);
      if (type == "array") value = json::array{text};
      put_at(next, left[0]->path, std::move(value));
      if (auto filled = fill(left.subspan(1), next, texts)) return filled;
    }
    return std::nullopt;
  }

  std::shared_ptr<plugin::LoadedPlugin> plugin_;
  const plugin::ConnectorDescriptor& connector_;
  json::object schema_;
  std::vector<Property> properties_;
};

// What no single value can tell, such as limits the wrong way round, is in no schema: only the binding knows it.
bool is_about_one_value(const plugin::Outcome& refusal, const Property& property) {
  // A plain string has no grammar in the schema, though its connector may read it as JSON, a duration or "never".
  if (refusal.text.contains("invalid JSON at byte") && text_at(property.schema, "type") == "string") return false;
  if (refusal.text.contains("is not a duration") && !Values::is_measured(property.schema)) return false;
  return std::ranges::any_of(std::array{"expected ", "out of range", "must be one of", "must not be empty", ": it must have from",
                                        "unknown key", "required key", "is not a duration", "is not a size"},
                             [&](const char* part) { return refusal.text.find(part) != std::string::npos; });
}

struct Generated {
  json::object config;
  bool is_valid;
  bool only_measured = false;  // wrong in a way that valijson cannot see
};

// One change of a configuration that all take; nothing: this kind of change is not possible here.
std::optional<Generated> change(const json::object& base, const Property& property, SeededRandom& random) {
  Values values(random);
  Generated out{.config = base, .is_valid = false};
  switch (random.below(5)) {
    case 0:
      out.is_valid = true;
      put_at(out.config, property.path, values.valid(property.schema));
      return out;
    case 1:
      put_at(out.config, property.path, values.of_another_type(property.schema));
      return out;
    case 2: {
      auto value = values.out_of_range(property.schema);
      if (!value) return std::nullopt;
      out.only_measured = Values::is_measured(property.schema);
      put_at(out.config, property.path, *std::move(value));
      return out;
    }
    case 3: {
      std::vector<std::string> path = property.path;
      path.back() += "_x";
      put_at(out.config, path, 1);
      return out;
    }
    default:
      if (!property.is_required || property.path.size() > 1) return std::nullopt;
      out.config.erase(property.path.back());
      return out;
  }
}

class SchemaAgreement : public ::testing::TestWithParam<std::string> {};

TEST_P(SchemaAgreement, SchemaHostAndBindingSayTheSame) {
  const char* given = std::getenv("SLUICE_TEST_SEED");
  const std::uint64_t seed = given != nullptr ? std::strtoull(given, nullptr, 10) : std::random_device{}();
  std::cout << "SLUICE_TEST_SEED=" << seed << "\n";
  SeededRandom random(seed);
  auto opened = plugin::open_plugin(GetParam(), GetParam());
  ASSERT_TRUE(opened) << opened.error().to_string();
  const auto loaded = std::make_shared<plugin::LoadedPlugin>(*std::move(opened));
  for (const plugin::ConnectorDescriptor& descriptor : loaded->description().connectors) {
    const Judged connector(loaded, descriptor);
    const auto base = connector.smallest();
    ASSERT_TRUE(base) << "no configuration is found that it takes: fill() lacks a text";
    EXPECT_TRUE(connector.passes_schema(*base) && connector.passes_host(*base)) << json::serialize(*base);
    if (connector.properties().empty()) continue;
    for (int round = 0; round < kRounds; ++round) {
      const Property& property = connector.properties()[random.below(connector.properties().size())];
      const auto generated = change(*base, property, random);
      if (!generated) continue;
      const std::string shown = json::serialize(generated->config).substr(0, 500);
      EXPECT_EQ(connector.passes_host(generated->config), generated->is_valid) << "the host, of " << shown;
      EXPECT_EQ(connector.passes_schema(generated->config), generated->is_valid || generated->only_measured) << "valijson, of " << shown;
      const auto refusal = connector.refused_by_binding(generated->config);
      if (generated->is_valid) {
        EXPECT_FALSE(refusal && is_about_one_value(*refusal, property)) << refusal->text << ": the binding, of " << shown;
      } else {
        EXPECT_TRUE(refusal) << "the binding takes " << shown;
      }
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Connectors, SchemaAgreement, ::testing::ValuesIn(sluice::test::plugin_files()),
                         [](const auto& of_file) { return std::filesystem::path(of_file.param).stem().string(); });

}  // namespace
}  // namespace sluice::agreement
