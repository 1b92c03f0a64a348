// SPDX-License-Identifier: Apache-2.0
// The jq transform.
#include <filesystem>

#include "codec/value/json.hpp"
#include "runtime/transform/jq/jq_process.hpp"
#include "runtime/transform/jq/protocol.hpp"
#include "runtime/transform/worker/union_branches.hpp"
#include "runtime/transform/worker/worker_step.hpp"

namespace sluice::transform {
namespace {

class JqStep final : public WorkerStep {
 public:
  explicit JqStep(const JqSettings& settings) : process_(settings), sends_metadata_(settings.metadata) {}

  Result<void> start() { return process_.start(); }
  void cancel() override { process_.cancel(); }

 private:
  Result<void> write_record(Event& event, Arena& arena, std::string& request) override {
    if (sends_metadata_) {
      SLUICE_CHECK(write_json(event.metadata(arena), request));
      request += '\n';
    }
    SLUICE_CHECK(write_json(event.value, request));
    request += '\n';
    return {};
  }

  Result<std::string_view> call(const std::string& request, std::size_t /*records*/) override { return process_.call(request); }

  Result<void> read_outputs(Event& event, std::string_view lines, Arena& arena, Events& out) override {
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

  JqProcess process_;
  bool sends_metadata_;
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
           {required_key("program"), optional_key("keep_missing", KeyKind::kBool),
            ranged_key("timeout", KeyKind::kDuration, R"("2s")", 10, 60'000),
            ranged_key("memory_limit", KeyKind::kSize, R"("512MiB")", 32LL << 20, 16LL << 30)},
           make_jq}};
}

}  // namespace sluice::transform
