// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/diff.hpp"

#include <algorithm>
#include <map>

#include "runtime/config/validate.hpp"
#include "runtime/definitions/masking.hpp"

namespace sluice::definitions {
namespace json = boost::json;
namespace {

struct Setting {
  std::string real{};
  json::value shown = nullptr;
};
using Settings = std::map<std::string, Setting>;

void flatten(const json::value& real, const json::value& shown, const std::string& path, Settings& out) {
  // The order of keys within a transform's option matters, so the option is compared as a whole.
  const bool descend = !path.starts_with("transforms[") || path.ends_with(']');
  const json::object* object = descend ? real.if_object() : nullptr;
  const json::array* items = descend ? real.if_array() : nullptr;
  if (object != nullptr && (!object->empty() || path.empty() || path == "plugin_config")) {
    const std::string prefix = path.empty() ? path : path + ".";
    for (const auto& member : *object) flatten(member.value(), shown.at(member.key()), prefix + toml_key(member.key()), out);
  } else if (items != nullptr && std::ranges::any_of(*items, &json::value::is_object)) {
    for (std::size_t i = 0; i < items->size(); ++i) flatten((*items)[i], shown.at(i), config::item_path(path, i), out);
  } else {
    out[path] = {toml_value(real), shown};
  }
}

}  // namespace

std::vector<Difference> diff(const Document& before, const Document& after, const config::SchemaSource& schemas) {
  Settings old_settings;
  Settings new_settings;
  flatten(before.values, mask_secrets(before, schemas), "", old_settings);
  flatten(after.values, mask_secrets(after, schemas), "", new_settings);
  for (const auto& [path, setting] : old_settings) new_settings.try_emplace(path);
  std::vector<Difference> out;
  for (const auto& [path, setting] : new_settings) {
    if (const Setting& old = old_settings[path]; old.real != setting.real) out.push_back({path, old.shown, setting.shown});
  }
  return out;
}

}  // namespace sluice::definitions
