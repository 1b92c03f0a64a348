// SPDX-License-Identifier: Apache-2.0
// The python transform. transform_worker.py describes the messages.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

#include <sluice/change/headers.hpp>

#include "runtime/base/files.hpp"
#include "runtime/transform/python/marked_json.hpp"
#include "runtime/transform/python/python_process.hpp"
#include "runtime/transform/python/script_files.hpp"
#include "runtime/transform/worker/messages.hpp"
#include "runtime/transform/worker/union_branches.hpp"
#include "runtime/transform/worker/worker_step.hpp"

namespace sluice::transform {
namespace {

constexpr std::string_view kPythonTombstone = "-";
constexpr std::string_view kPythonSameMetadata = "=";

bool is_same_python_value(const Value& a, const Value& b) {
  const auto same_field = [](const Field& x, const Field& y) { return x.name == y.name && is_same_python_value(x.value, y.value); };
  return a.kind() == b.kind() && a.text() == b.text() && std::ranges::equal(a.items(), b.items(), is_same_python_value) &&
         std::ranges::equal(a.fields(), b.fields(), same_field);
}

// The events of a key change carry the other key in a header, and a sink matches it against the keys that it has seen.
Result<void> check_other_key_header(const Value& metadata, const Value& changes) {
  const Value* const before = metadata.find("headers");
  const Value* const after = changes.find("headers") != nullptr ? changes.find("headers") : before;
  if (before == nullptr) return {};
  for (const std::string_view name : {cdc::kOldKeyHeader, cdc::kNewKeyHeader}) {
    if (before->find(name) != nullptr && after->find(name) != nullptr && is_same_python_value(*before->find(name), *after->find(name)))
      return fail(Errc::kDecode, fmt::format("the script changed the key, so it must change or delete the header {} too", name));
  }
  return {};
}

class PythonStep final : public WorkerStep {
 public:
  PythonStep(PythonSettings settings, MarkedJson json, bool sends_tombstones, bool guards_unchanged)
      : process_(std::move(settings)), json_(std::move(json)), sends_tombstones_(sends_tombstones), guards_unchanged_(guards_unchanged) {}

  Result<void> start() { return process_.start(); }
  void cancel() override { process_.cancel(); }

 private:
  [[nodiscard]] bool sends(const Event& event) const override { return !event.tombstone || sends_tombstones_; }

  Result<void> write_record(Event& event, Arena& arena, std::string& request) override {
    // A copy, so that the event's key and headers need not be encoded again if the script leaves them alone.
    Event reader = event;
    SLUICE_CHECK(json_.write_line(reader.metadata(arena), arena, request));
    if (!event.tombstone) return json_.write_line(event.value, arena, request, guards_unchanged_);
    request.append(kPythonTombstone) += '\n';
    return {};
  }

  // Earlier records may have leaked memory or broken a library, so a record fails only if it ends a new process.
  Result<std::string_view> call(const std::string& request, std::size_t records) override {
    const bool was_used = process_.has_served();
    auto reply = process_.call(request);
    if (!reply && was_used && records == 1) reply = process_.call(request);
    // A new process finds a module that has been installed since, and has no broken connections.
    if (reply && (reply->starts_with(kWorkerRetryMark) || reply->contains(std::string{'\n', kWorkerRetryMark}))) process_.stop();
    return reply;
  }

  Result<void> read_outputs(Event& event, std::string_view lines, Arena& arena, Events& out) override {
    const Value tagged = event.builtin_input ? Value() : event.value;
    const UnionBranches branches(tagged, arena);
    for (auto changes = take_line(lines); !changes.empty(); changes = take_line(lines)) {
      Event& output = out.emplace_back(event.with_value(Value(), arena));
      if (const std::string_view payload = take_line(lines); payload == kPythonTombstone) {
        output.tombstone = true;
      } else {
        SLUICE_TRY(output.value, json_.read(payload, arena));
        if (!event.tombstone && is_same_python_value(output.value, event.value)) {
          output.value = event.value.clone(arena);
          output.modified = event.modified;
        } else {
          branches.restore(output.value);
        }
      }
      if (changes != kPythonSameMetadata) SLUICE_CHECK(change_metadata(output, changes, arena));
      SLUICE_CHECK(check_memory(arena));
    }
    return {};
  }

  Result<void> change_metadata(Event& output, std::string_view line, Arena& arena) {
    SLUICE_TRY(const Value changes, json_.read(line, arena));
    if (Value* const headers = changes.find("headers")) {
      Value repeatable = Value::object();
      for (const Value& pair : headers->items()) {
        if (pair.items().size() == 2) repeatable.append(arena, pair.items()[0].text(), pair.items()[1]);
      }
      *headers = repeatable;
    }
    Value& metadata = output.metadata(arena);
    if (changes.find("key") != nullptr) SLUICE_CHECK(check_other_key_header(metadata, changes));
    for (const Field& field : changes.fields()) metadata.set(arena, field.name, field.value);
    return {};
  }

  PythonProcess process_;
  MarkedJson json_;
  bool sends_tombstones_;
  bool guards_unchanged_;
};

// The daemon reads the script once, so a process that restarts never runs a half-edited file.
std::string read_python_script(Options& options, const std::filesystem::path& script) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(script, ignored)) {
    options.reject("script", fmt::format("{} is not a file", script.string()));
    return {};
  }
  auto source = files::read(script, kPythonScriptBytesMax);
  if (!source) options.reject("script", fmt::format("cannot read {}: {}", script.string(), source.error().message()));
  return source.value_or("");
}

Result<std::string> python_setup(Options& options, const PythonSettings& settings, std::string_view source, const MarkedJson& json) {
  Arena arena;
  Value setup = Value::object();
  setup.append(arena, "path", Value::bytes(settings.script.native()));
  setup.append(arena, "source", Value::bytes(source));
  setup.append(arena, "function", options.get("function"));
  setup.append(arena, "settings", options.get("settings"));
  // A tombstone that skips the function keeps its key, and would delete the wrong row. The user must choose.
  setup.append(arena, "may_change_keys", Value::boolean(options.find("tombstones") != nullptr));
  setup.append(arena, "unchanged_hint", Value::string(kUnchangedHint));
  setup.append(arena, "timeout_ms", Value::integer(arena, settings.timeout.count()));
  setup.append(arena, "memory_bytes", Value::unsigned_integer(arena, settings.memory.bytes));
  std::string message = json.mark() + '\n';
  SLUICE_CHECK(json.write_line(setup, arena, message));
  return message;
}

StepPtr make_python(Options& options, const ChainOptions& chain) {
  if (options.find("settings") != nullptr && !options.get("settings").is(Kind::kObject))
    options.reject("settings", "\"settings\" must be a table");
  for (const char* const key : {"script", "interpreter"}) {
    if (options.text(key).contains('\0')) options.reject(key, "the path contains a NUL byte");
  }
  if (!options.ok()) return nullptr;
  std::error_code ignored;
  PythonSettings settings{.script = std::filesystem::absolute(std::filesystem::path(chain.directory) / options.text("script"), ignored),
                          .timeout = parse_duration(options.text("timeout")).value_or(Duration()),
                          .memory = parse_size(options.text("memory_limit")).value_or(Size())};
  const std::string source = read_python_script(options, settings.script);
  settings.interpreter = python_interpreter(options.text("interpreter"), settings.script, chain.directory);
  if (!settings.interpreter.starts_with('/') || access(settings.interpreter.c_str(), X_OK) != 0) {
    options.reject(options.find("interpreter") != nullptr ? "interpreter" : "script",
                   fmt::format("cannot run the Python interpreter {}; install it, or set \"interpreter\"", settings.interpreter));
  }
  MarkedJson json;
  auto setup = python_setup(options, settings, source, json);
  if (!setup) options.reject("settings", setup.error().message());
  if (!options.ok()) return nullptr;
  settings.setup = *std::move(setup);
  auto step = std::make_unique<PythonStep>(std::move(settings), std::move(json), options.text("tombstones") == "call",
                                           options.text("unchanged") != "trust");
  if (const auto started = step->start(); !started) options.reject("script", started.error().message());
  return step;
}

}  // namespace

StepTypes python_steps() {
  return {
      {"python",
       {required_key("script"), optional_key("function", KeyKind::kString, R"("transform")"), optional_key("interpreter"),
        optional_key("settings", KeyKind::kMap), choice_key("tombstones", {"pass", "call"}), choice_key("unchanged", {"guard", "trust"}),
        optional_key("keep_missing", KeyKind::kBool), ranged_key("timeout", KeyKind::kDuration, R"("10s")", 10, 600'000),
        ranged_key("memory_limit", KeyKind::kSize, R"("2GiB")", 64LL << 20, 1LL << 40)},
       make_python}};
}

}  // namespace sluice::transform
