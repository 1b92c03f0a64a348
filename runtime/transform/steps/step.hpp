// SPDX-License-Identifier: Apache-2.0
// One configured transform, and the factory of each type.
#pragma once

#include "runtime/transform/path.hpp"

namespace sluice::transform {

using Events = std::vector<Event>;

class Step {
 public:
  virtual ~Step() = default;
  // Announces the events that apply() may be called with next, in order.
  virtual void prepare(std::span<Event* const> /*events*/) {}
  // Appends the results to `out`. After an error the chain discards everything made from the same record.
  [[nodiscard]] virtual Result<void> apply(Event& event, Arena& arena, Events& out) = 0;
  // [any thread]
  virtual void cancel() {}
};
using StepPtr = std::unique_ptr<Step>;

// Makes a step from a function with the signature of Step::apply.
template <typename Function>
StepPtr emitting_step(Function function) {
  class Adapter final : public Step {
   public:
    explicit Adapter(Function body) : body_(std::move(body)) {}
    Result<void> apply(Event& event, Arena& arena, Events& out) override { return body_(event, arena, out); }

   private:
    Function body_;
  };
  return std::make_unique<Adapter>(std::move(function));
}

// Makes a step from a function that changes one event in place.
template <typename Function>
StepPtr editing_step(Function function) {
  return emitting_step([edit = std::move(function)](Event& event, Arena& arena, Events& out) -> Result<void> {
    SLUICE_CHECK(edit(event, arena));
    out.push_back(event);
    return {};
  });
}

// The entries of a table whose keys are paths. TOML reads `a.b = 1` as nested tables, so those become paths too.
[[nodiscard]] std::vector<std::pair<Path, Value>> read_path_table(Options& options, std::string_view key,
                                                                  Path::Matches matches = Path::Matches::kOne);

// Factories report errors through `options`. After an error the result must not be used.
StepPtr make_step(std::string_view type, Options& options, const ChainOptions& chain);

// fields.cpp
StepPtr make_add_fields(Options& options);
StepPtr make_update_fields(Options& options);
StepPtr make_delete_fields(Options& options);
StepPtr make_rename_fields(Options& options);
StepPtr make_keep_fields(Options& options);
StepPtr make_flatten(Options& options);
// values.cpp
StepPtr make_cast(Options& options);
StepPtr make_timestamp(Options& options);
StepPtr make_mask(Options& options);
StepPtr make_hash(Options& options);
// records.cpp
StepPtr make_filter(Options& options);
StepPtr make_split(Options& options);
StepPtr make_unwrap_envelope(Options& options);
StepPtr make_set_key(Options& options);
StepPtr make_route(Options& options);
// parse.cpp
StepPtr make_parse_json(Options& options);
StepPtr make_parse_regex(Options& options);
StepPtr make_parse_logfmt(Options& options);
StepPtr make_parse_syslog(Options& options);
StepPtr make_parse_access_log(Options& options);
StepPtr make_parse_container_log(Options& options);
// ../jq/jq_step.cpp
StepPtr make_jq(Options& options, const ChainOptions& chain);

}  // namespace sluice::transform
