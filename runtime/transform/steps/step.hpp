// SPDX-License-Identifier: Apache-2.0
// One configured transform, and the factory of each type.
#pragma once

#include "runtime/transform/fields/text_template.hpp"
#include "runtime/transform/path.hpp"
#include "runtime/transform/unchanged.hpp"

namespace sluice::transform {

using Events = std::vector<Event>;

// Where the records of the next prepare() are among all records of the chain.
struct ChunkPlace {
  const RecordView* first = nullptr;
  std::uint64_t position = 0;            // of `first`; see Chain::position()
  std::optional<std::uint64_t> scope{};  // see RunOptions
};

class Step {
 public:
  using Replacer = std::function<Result<void>(Value&, Arena&)>;

  virtual ~Step() = default;
  // Announces the events that apply() may be called with next, in order.
  virtual void prepare(std::span<Event* const> /*events*/) {}
  // Appends the results to `out`. After an error the chain discards everything made from the same record.
  [[nodiscard]] virtual Result<void> apply(Event& event, Arena& arena, Events& out) = 0;
  // A step that remembers earlier records needs these two. forget_from() returns whether it had anything to forget.
  virtual void locate(const ChunkPlace& /*place*/) {}
  virtual bool forget_from(std::uint64_t /*position*/) { return false; }
  // What a step that hides values does to one value. Empty for other steps.
  [[nodiscard]] virtual Replacer replacer() const { return {}; }
  // [any thread]
  virtual void cancel() {}
};
using StepPtr = std::unique_ptr<Step>;

// Makes a step from a function with the signature of Step::apply.
template <typename Function>
StepPtr emitting_step(Function function, Step::Replacer replacer = {}) {
  class Adapter final : public Step {
   public:
    Adapter(Function body, Replacer replace) : body_(std::move(body)), replace_(std::move(replace)) {}
    Result<void> apply(Event& event, Arena& arena, Events& out) override { return body_(event, arena, out); }
    [[nodiscard]] Replacer replacer() const override { return replace_; }

   private:
    Function body_;
    Replacer replace_;
  };
  return std::make_unique<Adapter>(std::move(function), std::move(replacer));
}

// Makes a step from a function that changes one event in place.
template <typename Function>
StepPtr editing_step(Function function, Step::Replacer replacer = {}) {
  return emitting_step(
      [edit = std::move(function)](Event& event, Arena& arena, Events& out) -> Result<void> {
        SLUICE_CHECK(edit(event, arena));
        out.push_back(event);
        return {};
      },
      std::move(replacer));
}

// The entries of a table whose keys are paths. TOML reads `a.b = 1` as nested tables, so those become paths too.
[[nodiscard]] std::vector<std::pair<Path, Value>> read_path_table(Options& options, std::string_view key,
                                                                  Path::Matches matches = Path::Matches::kOne);

// Converts text as the cast transform does. `type` is string, integer, number or boolean.
[[nodiscard]] Result<Value> cast_text(std::string_view text, std::string_view type, Arena& arena);

struct StepType {
  std::string_view name;
  Keys keys;  // beside type, name, when and on_error
  // Reports errors through the options. After an error the result must not be used.
  std::function<StepPtr(Options&, const ChainOptions&)> make;
  bool is_stateless = false;  // see Chain::is_stateless()
};
using StepTypes = std::vector<StepType>;

// Adapts a factory that needs only the step's own options.
[[nodiscard]] inline auto from_options(StepPtr (*make)(Options&)) {
  return [make](Options& options, const ChainOptions&) { return make(options); };
}

StepTypes field_steps();
StepTypes value_steps();
StepTypes time_steps();
StepTypes record_steps();
StepTypes parser_steps();
StepTypes selection_steps();
StepTypes lookup_steps();
StepTypes outbox_steps();
StepTypes jq_steps();
StepTypes python_steps();
// All of the above.
[[nodiscard]] const StepTypes& step_types();

StepPtr make_step(std::string_view type, Options& options, const ChainOptions& chain);

}  // namespace sluice::transform
