// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/steps/step.hpp"

#include <fmt/format.h>

#include <array>

namespace sluice::transform {
namespace {

struct StepType {
  std::string_view name;
  StepPtr (*make)(Options&);
};

constexpr auto kStepTypes = std::to_array<StepType>({
    {"add_fields", make_add_fields},
    {"update_fields", make_update_fields},
    {"delete_fields", make_delete_fields},
    {"rename_fields", make_rename_fields},
    {"keep_fields", make_keep_fields},
    {"flatten", make_flatten},
    {"cast", make_cast},
    {"timestamp", make_timestamp},
    {"mask", make_mask},
    {"hash", make_hash},
    {"filter", make_filter},
    {"split", make_split},
    {"unwrap_envelope", make_unwrap_envelope},
    {"set_key", make_set_key},
    {"route", make_route},
    {"parse_json", make_parse_json},
    {"parse_regex", make_parse_regex},
    {"parse_logfmt", make_parse_logfmt},
    {"parse_syslog", make_parse_syslog},
    {"parse_access_log", make_parse_access_log},
    {"parse_container_log", make_parse_container_log},
});

}  // namespace

StepPtr make_step(std::string_view type, Options& options, const ChainOptions& chain) {
  if (type == "jq") return make_jq(options, chain);
  std::vector<std::string> names{"jq"};
  for (const StepType& known : kStepTypes) {
    if (known.name == type) return known.make(options);
    names.emplace_back(known.name);
  }
  options.reject("type", fmt::format("unknown transform \"{}\"; {}", type, suggest(type, names)));
  return nullptr;
}

std::vector<std::pair<Path, Value>> read_path_table(Options& options, std::string_view key, Path::Matches matches) {
  std::vector<std::pair<Path, Value>> entries;
  const Value* const table = options.find(key);
  if (table == nullptr) return entries;
  if (!table->is(Kind::kObject)) options.reject(key, fmt::format("\"{}\" must be a table whose keys are field paths", key));
  const auto collect = [&](const auto& self, const Value& parent, const std::string& prefix) -> void {
    for (const Field& field : parent.fields()) {
      const std::string path = prefix + std::string(field.name);
      if (field.value.fields().empty()) entries.emplace_back(Path(path, options, key, matches), field.value);
      self(self, field.value, path + '.');
    }
  };
  collect(collect, *table, "");
  return entries;
}

}  // namespace sluice::transform
