// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/steps/step.hpp"

#include <fmt/format.h>

namespace sluice::transform {

const StepTypes& step_types() {
  static const StepTypes kTypes = [] {
    StepTypes all;
    const auto add = [&](std::initializer_list<StepTypes (*)()> groups, bool is_stateless) {
      for (const auto group : groups) {
        for (StepType& type : group()) all.emplace_back(std::move(type)).is_stateless = is_stateless;
      }
    };
    add({jq_steps}, /*is_stateless=*/false);
    add({field_steps, value_steps, time_steps, record_steps, parser_steps}, /*is_stateless=*/true);
    add({selection_steps, lookup_steps, outbox_steps, python_steps}, /*is_stateless=*/false);
    return all;
  }();
  return kTypes;
}

StepPtr make_step(std::string_view type, Options& options, const ChainOptions& chain) {
  std::vector<std::string> names;
  for (const StepType& known : step_types()) {
    if (known.name == type) {
      options.declare(known.keys);
      return known.make(options, chain);
    }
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
