// SPDX-License-Identifier: Apache-2.0
// The jq transform. It sends records to its process in batches.
#include <algorithm>
#include <filesystem>

#include "runtime/transform/jq/jq_process.hpp"
#include "runtime/transform/jq/protocol.hpp"
#include "runtime/transform/jq/union_branches.hpp"
#include "runtime/transform/json.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {
namespace {

class JqStep final : public Step {
 public:
  explicit JqStep(const JqSettings& settings) : process_(settings), sends_metadata_(settings.metadata) {}

  Result<void> start() { return process_.start(); }
  void cancel() override { process_.cancel(); }

  void prepare(std::span<Event* const> events) override {
    queue_.clear();
    std::ranges::remove_copy_if(events, std::back_inserter(queue_), &Event::tombstone);
    pending_ = queue_;
    reply_ = {};
    one_by_one_ = false;
  }

  Result<void> apply(Event& event, Arena& arena, Events& out) override {
    if (event.tombstone) {
      out.push_back(event);
      return {};
    }
    // The chain skips the remaining events of a record that has failed.
    while (pending_.front() != &event) take_outputs();
    if (reply_.empty()) SLUICE_CHECK(fetch(arena));
    std::string_view lines = arena.copy(take_outputs());
    if (lines.starts_with(kJqErrorMark)) return fail(Errc::kDecode, std::string(take_line(lines).substr(1)));
    const Value tagged = event.builtin_input ? Value() : event.value;
    const UnionBranches branches(tagged, arena);
    for (auto line = take_line(lines); !line.empty(); line = take_line(lines)) {
      SLUICE_TRY(Value value, parse_json(line, arena));
      branches.restore(value);
      out.push_back(event.with_value(value, arena));
      SLUICE_CHECK(check_memory(arena));
    }
    return {};
  }

 private:
  // Removes the first pending event and returns its part of the reply.
  std::string_view take_outputs() {
    pending_ = pending_.subspan(1);
    const std::string_view before = reply_;
    while (!take_line(reply_).empty()) {
    }
    return before.substr(0, before.size() - reply_.size());
  }

  // A failed batch does not tell which record is at fault, so the rest then goes one by one.
  Result<void> fetch(Arena& arena) {
    if (!one_by_one_ && pending_.size() > 1 && send(pending_, arena)) return {};
    one_by_one_ = true;
    return send(pending_.first(1), arena);
  }

  Result<void> send(std::span<Event* const> events, Arena& arena) {
    request_.clear();
    for (Event* const event : events) {
      if (sends_metadata_) {
        SLUICE_CHECK(write_json(event->metadata(arena), request_));
        request_ += '\n';
      }
      SLUICE_CHECK(write_json(event->value, request_));
      request_ += '\n';
      if (request_.size() >= kJqMessageBytes) break;
    }
    SLUICE_TRY(reply_, process_.call(request_));
    return {};
  }

  JqProcess process_;
  bool sends_metadata_;
  std::vector<Event*> queue_;
  std::span<Event* const> pending_;
  std::string request_;
  std::string_view reply_;  // covers a prefix of pending_
  bool one_by_one_ = false;
};

StepPtr make_jq(Options& options, const ChainOptions& chain) {
  JqSettings settings{.worker = chain.jq_worker,
                      .program = std::string(options.text("program")),
                      .timeout = parse_duration(options.text("timeout")).value_or(Duration()),
                      .memory = parse_size(options.text("memory_limit")).value_or(Size())};
  if (settings.program.empty() || settings.program.contains('\0'))
    options.reject("program", "the jq program is empty or contains a NUL byte");
  if (!options.ok()) return nullptr;
  for (const char* const name : {"$key", "$headers", "$timestamp", "$topic"})
    settings.metadata = settings.metadata || settings.program.contains(name);
  if (settings.worker.empty()) {
    std::error_code ignored;
    settings.worker = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path().string() + "/sluice-jq";
  }
  auto step = std::make_unique<JqStep>(settings);
  if (const auto started = step->start(); !started) options.reject("program", started.error().message());
  return step;
}

}  // namespace

StepTypes jq_steps() {
  return {{"jq",
           {required_key("program"), ranged_key("timeout", KeyKind::kDuration, R"("2s")", 10, 60'000),
            ranged_key("memory_limit", KeyKind::kSize, R"("512MiB")", 32LL << 20, 16LL << 30)},
           make_jq}};
}

}  // namespace sluice::transform
