// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/whole_rows.hpp"

#include <algorithm>
#include <array>
#include <string>

#include "codec/value/json.hpp"
#include "runtime/transform/chain.hpp"

namespace sluice::transform {
namespace {

std::string_view type_named_by(const Value& setting) {
  const Value* const type = setting.find("type");
  return (type != nullptr ? *type : setting).text();
}

// The path "." lets a step replace the whole payload.
bool names_whole_payload(const Field& option) {
  const auto is_payload = [](const Value& path) { return path.text() == "."; };
  if (option.name == "target") return is_payload(option.value);
  return option.name != "when" && (option.value.find(".") != nullptr || std::ranges::any_of(option.value.items(), is_payload));
}

bool unsets_whole_row(const Value& step) {
  std::string text;
  return !write_json(step, text) || (text.contains(R"(whole_row":)") && !text.contains(R"(whole_row":"true")"));
}

bool keeps_row_fields(const Value& step) {
  constexpr auto kSelectors = std::to_array<std::string_view>({"filter", "deduplicate", "sample", "set_key", "route"});
  constexpr auto kValueWriters =
      std::to_array<std::string_view>({"add_fields", "update_fields", "cast", "timestamp", "mask", "hash", "lookup"});
  if (std::ranges::count(kSelectors, type_named_by(step)) > 0) return true;
  return std::ranges::count(kValueWriters, type_named_by(step)) > 0 && std::ranges::none_of(step.fields(), names_whole_payload) &&
         !unsets_whole_row(step);
}

}  // namespace

bool keeps_whole_rows(std::string_view config_json) {
  Arena arena;
  const Value config = parse_json(config_json, arena).value_or(Value());
  // The schema of another format may lack a field.
  for (const std::string_view key : {"input_format", "output_format"}) {
    const Value* const format = config.find(key);
    if (format != nullptr && type_named_by(*format) != "auto" && type_named_by(*format) != "json") return false;
  }
  const Value* const steps = config.find("transforms");
  return steps == nullptr || std::ranges::all_of(steps->items(), keeps_row_fields);
}

}  // namespace sluice::transform
