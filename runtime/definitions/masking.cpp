// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/masking.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "runtime/base/text.hpp"
#include "runtime/base/url_secrets.hpp"
#include "runtime/config/json_schema.hpp"
#include "runtime/config/references.hpp"
#include "runtime/config/restrictions/restrictions.hpp"
#include "runtime/config/schemas.hpp"
#include "runtime/config/secrets.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::definitions {
namespace json = boost::json;
namespace {

using config::Kind;
using config::Schema;

const Schema& secret_schema() {
  static const Schema kSecret{.kind = Kind::kAny, .is_secret = true};
  return kSecret;
}

Schema plugin_schema(const Document& document, const config::SchemaSource& schemas) {
  if (!config::is_plugin_id(document.text("plugin"))) return secret_schema();
  const auto type = document.text("type") == "sink" ? config::ConnectorType::kSink : config::ConnectorType::kSource;
  const std::string id = document.text("connector");
  auto offered = schemas(document.text("plugin"), document.text("plugin_version")).value_or(std::vector<config::PluginConnector>());
  std::erase_if(offered, [&](const config::PluginConnector& one) { return one.type != type || (!id.empty() && one.id != id); });
  return offered.size() == 1 ? config::schema_from_json(offered.front().config_schema_json).value_or(secret_schema()) : secret_schema();
}

Schema document_schema(const Document& document, const config::SchemaSource& schemas) {
  Schema out = config::connector_schema();
  Schema& settings = *std::ranges::find(out.members, "plugin_config", &Schema::name);
  settings = plugin_schema(document, schemas);
  settings.name = "plugin_config";
  return out;
}

// Both functions may return their argument, so it must not be a temporary.
const Schema& member_schema(Schema&& schema, std::string_view key) = delete;
const Schema& item_schema(Schema&& schema) = delete;

const Schema& member_schema(const Schema& schema, std::string_view key) {
  if (schema.kind == Kind::kTable && schema.find(key) != nullptr) return *schema.find(key);
  // Transforms, formats and free-form maps declare no keys, so the name decides.
  if (is_secret_name(key)) return secret_schema();
  if (schema.kind == Kind::kMap) return schema.members.at(0);
  return schema.kind == Kind::kAny ? schema : secret_schema();
}

const Schema& item_schema(const Schema& schema) {
  return schema.kind == Kind::kArray ? schema.members.at(0) : schema;
}

bool hides_scalar(const Schema& schema) {
  return schema.is_secret || schema.kind == Kind::kTable || schema.kind == Kind::kMap || schema.kind == Kind::kArray;
}

json::value masked(json::value value, const Schema& schema) {
  if (auto* object = value.if_object()) {
    for (auto& member : *object) member.value() = masked(std::move(member.value()), member_schema(schema, member.key()));
  } else if (auto* items = value.if_array()) {
    for (json::value& item : *items) item = masked(std::move(item), item_schema(schema));
  } else if (value.is_string() && !hides_scalar(schema)) {
    value = mask_urls(value.get_string());
  } else if (hides_scalar(schema) && value != "" && !(value.is_string() && config::is_one_reference(value.get_string()))) {
    value = kSecretMask;
  }
  return value;
}

// Pairs each item with its stored version, so that inserting or moving a transform does not give it another step's secret. An unchanged
// item is found by its masked form. An edited item is recognized only if it is the only one and stays in its position.
std::vector<const json::value*> match_items(const json::array& items, const json::array& stored, const Schema& schema) {
  const json::array before = masked(stored, schema).as_array();
  const json::array after = masked(items, schema).as_array();
  std::size_t differences = 0;
  for (std::size_t i = 0; i < std::min(before.size(), after.size()); ++i) differences += before[i] == after[i] ? 0U : 1U;
  const bool in_place = before.size() == after.size() && differences <= 1;
  std::vector<const json::value*> out(items.size());
  for (std::size_t i = 0; i < items.size(); ++i) {
    if (!json::serialize(items[i]).contains(kSecretMask)) continue;
    if (std::count(before.begin(), before.end(), after[i]) == 1) {
      out[i] = stored.begin() + (std::find(before.begin(), before.end(), after[i]) - before.begin());
    } else if (in_place) {
      out[i] = &stored[i];
    }
  }
  return out;
}

// Returns false if the string has a mask that `stored` cannot fill.
bool restore_string(json::value& value, const json::value* stored, const Schema& schema) {
  const std::string text(value.get_string());
  if (text == kSecretMask && hides_scalar(schema)) {
    if (stored == nullptr || stored->is_structured()) return false;
    value = *stored;
    return true;
  }
  const auto restored = restore_urls(text, stored != nullptr && stored->is_string() ? std::string_view(stored->get_string()) : "");
  if (restored) value = *restored;
  return restored.has_value();
}

void restore(json::value& value, const json::value* stored, const Schema& schema, const std::string& path,
             std::vector<std::string>& missing) {
  if (auto* object = value.if_object()) {
    for (auto& member : *object) {
      const json::value* old = stored != nullptr && stored->is_object() ? stored->get_object().if_contains(member.key()) : nullptr;
      restore(member.value(), old, member_schema(schema, member.key()), config::member_path(path, member.key()), missing);
    }
  } else if (auto* items = value.if_array()) {
    const json::array none;
    const auto old = match_items(*items, stored != nullptr && stored->is_array() ? stored->get_array() : none, schema);
    for (std::size_t i = 0; i < items->size(); ++i) restore((*items)[i], old[i], item_schema(schema), config::item_path(path, i), missing);
  } else if (value.is_string() && !restore_string(value, stored, schema)) {
    missing.push_back(path);
  }
}

// `shown` has the shape of `real`, down to the masked values.
void collect_literals(const json::value& real, const json::value& shown, std::vector<std::string>& out, std::string_view name = {}) {
  if (real == shown) return;
  if (real.is_object() && shown.is_object()) {
    for (const auto& member : real.get_object()) {
      if (member.value().is_string() && config::is_plain_entry(name, member.key(), member.value().get_string())) continue;
      collect_literals(member.value(), shown.at(member.key()), out, member.key());
    }
  } else if (real.is_array() && shown.is_array()) {
    for (std::size_t i = 0; i < real.get_array().size(); ++i) collect_literals(real.at(i), shown.at(i), out);
  } else if (!real.is_string()) {
    out.push_back(json::serialize(real));
  } else if (const std::string_view text = real.get_string(); !text.contains("${")) {
    const std::vector<std::string> credentials = url_secrets(text);
    out.insert(out.end(), credentials.begin(), credentials.end());
    if (credentials.empty()) out.emplace_back(text);
  }
}

}  // namespace

std::vector<std::string> literal_secrets(const Document& document, const config::SchemaSource& schemas) {
  std::vector<std::string> out;
  collect_literals(document.values, mask_secrets(document, schemas), out);
  return out;
}

json::object mask_secrets(const Document& document, const config::SchemaSource& schemas) {
  return masked(document.values, document_schema(document, schemas)).as_object();
}

std::vector<config::Finding> restore_secrets(Document& document, const Document& stored, const config::SchemaSource& schemas) {
  json::value value = document.values;
  const json::value old = stored.values;
  std::vector<std::string> missing;
  restore(value, &old, document_schema(document, schemas), "", missing);
  document.values = std::move(value.get_object());
  std::vector<config::Finding> findings;
  const auto report = [&](std::string message) { findings.push_back(config::error_at(document.positions.origin, std::move(message))); };
  for (const std::string& path : missing)
    report(fmt::format("`{}` is masked, but no stored secret matches it; enter the real value", path));
  if (to_toml(document.values).size() > kDefinitionBytesMax) report("with its secrets, the definition is larger than the limit of 32 KiB");
  return findings;
}

}  // namespace sluice::definitions
