// SPDX-License-Identifier: Apache-2.0
// sluice-plugin-host --probe FILE: loads a plugin where its death harms nobody and prints what it says of itself as one line of JSON.
// sluice-plugin-host --open FILE KIND CONNECTOR DEADLINE_MS [KEY]: opens one of its connectors with the configuration on standard input,
// closes it, and prints what came of it.
// sluice-plugin-host --validate FILE KIND CONNECTOR WORKERS: validates the configuration on standard input without opening anything.
// sluice-plugin-host --upgrade FILE: validates the configurations and migrates the source states on standard input.
// sluice-plugin-host --serve FILE MEMORY_BYTES: runs one of its connectors for the daemon, which has set up the descriptors
// (runtime/plugin/isolation). Exit codes: 0 = a line was printed, 64 = wrong usage; anything else, and every signal, is the plugin's doing.
// sluice-plugin-host --python INTERPRETER ...: any of the above for a Python plugin. The process becomes the interpreter.
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include <fmt/format.h>
#include <sluice/abi/version.h>

#include "core/base/clock.hpp"
#include "runtime/plugin/description_json.hpp"
#include "runtime/plugin/inspection/python_file.hpp"
#include "runtime/plugin/isolation/serve.hpp"
#include "runtime/plugin/loaded_plugin.hpp"
#include "runtime/plugin/open_plugin.hpp"
#include "runtime/plugin/sink_instance.hpp"
#include "runtime/plugin/source_instance.hpp"
#include "runtime/plugin/trial.hpp"

namespace {

using sluice::plugin::LoadedPlugin;
using sluice::plugin::PluginDescription;
using sluice::plugin::TrialReport;

constexpr int kUsageExit = 64;
constexpr rlim_t kCpuSecondsMax = 30;
constexpr rlim_t kMemoryBytesMax = 4ULL << 30;
constexpr rlim_t kFileBytesMax = 1u << 20;

void limit(__rlimit_resource_t resource, rlim_t value) {
  const rlimit wanted{value, value};
  ::setrlimit(resource, &wanted);
}

void follow_the_parent() {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  std::signal(SIGPIPE, SIG_IGN);  // as in the daemon
  limit(RLIMIT_CORE, 0);
}

// A plugin that is only looked at must not fill the disk or the memory.
void limit_this_process() {
  limit(RLIMIT_CPU, kCpuSecondsMax);
  limit(RLIMIT_FSIZE, kFileBytesMax);
  // Writable memory, not addresses: some runtimes reserve terabytes of those. Sanitizers map their shadow writable.
  if (std::string_view(SLUICE_ABI_SANITIZER_TAG).empty()) limit(RLIMIT_DATA, kMemoryBytesMax);
}

bool write_all(int fd, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = ::write(fd, text.data(), text.size());
    if (written <= 0) return false;
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

std::string inspect(const std::filesystem::path& file) {
  auto opened = sluice::plugin::open_plugin(file, file.filename().string());
  const sluice::Result<PluginDescription> described =
      opened ? sluice::Result<PluginDescription>(std::move(opened->description)) : std::unexpected(opened.error());
  return sluice::plugin::to_json(described);
}

struct Trial {
  std::filesystem::path file;
  bool is_sink = false;
  std::string connector;
  std::chrono::milliseconds deadline{};
  bool validate_only = false;
  std::int64_t workers = 1;
  std::string key = "trial";
};

// A change source derives the names of its slot and publication from its key. Under their real keys, other connectors could take over the
// session of a running instance, as an MQTT client does.
std::string key_for(const PluginDescription& plugin, const Trial& trial) {
  const auto is_change_source = [&](const sluice::plugin::ConnectorDescriptor& offered) {
    return !offered.is_sink && (trial.connector.empty() || offered.id == trial.connector) &&
           std::ranges::count(offered.actions, "position", &sluice::plugin::ActionDescriptor::name) > 0;
  };
  return !trial.is_sink && std::ranges::any_of(plugin.connectors, is_change_source) ? trial.key : "trial";
}

template <typename Instance, typename... State>
TrialReport open_and_close(std::shared_ptr<LoadedPlugin> plugin, const Trial& trial, const std::string& config, State... state) {
  const std::string key = key_for(plugin->description(), trial);
  auto created = Instance::create(std::move(plugin), trial.connector, {.connector_key = key});
  if (!created) return {.failure = created.error()};
  const sluice::plugin::CallOptions call{.attempt = 1, .deadline = sluice::system_clock().monotonic() + trial.deadline};
  auto opened = (*created)->open(config, state..., call);
  auto conditions = (*created)->conditions();
  if (!opened) return {.failure = opened.error(), .conditions = std::move(conditions)};
  // What happens while it closes says nothing of the back end.
  std::ignore = (*created)->close(call);
  return {.conditions = std::move(conditions)};
}

TrialReport validate(const std::shared_ptr<LoadedPlugin>& plugin, const Trial& trial, const std::string& config) {
  const auto index = plugin->find(trial.is_sink, trial.connector);
  if (!index) return {.failure = index.error()};
  if (auto fault = plugin->validate(*index, config)) return {.failure = std::move(fault)};
  if (trial.is_sink || trial.workers <= 1) return {};
  // Only an instance can tell whether it supports splits. Creating one does no I/O.
  const auto source = sluice::plugin::SourceInstance::create(plugin, trial.connector, {.connector_key = "trial"});
  if (!source) return {.failure = source.error()};
  if ((*source)->may_have_splits()) return {};
  sluice::plugin::Outcome fault;
  fault.outcome_class = sluice::OutcomeClass::kInvalidConfig;
  fault.code = "config.invalid";
  fault.text = fmt::format("workers = {}, but this source has no splits to read in parallel", trial.workers);
  fault.hint = "set workers = 1";
  return {.failure = std::move(fault)};
}

std::string try_to_open(const Trial& trial) {
  const std::string config{std::istreambuf_iterator<char>(std::cin), std::istreambuf_iterator<char>()};
  auto opened = sluice::plugin::open_plugin(trial.file, trial.file.filename().string());
  if (!opened) return sluice::plugin::trial_to_json(std::unexpected(opened.error()));
  auto plugin = std::make_shared<LoadedPlugin>(*std::move(opened));
  if (trial.validate_only) return sluice::plugin::trial_to_json(validate(plugin, trial, config));
  if (trial.is_sink) return sluice::plugin::trial_to_json(open_and_close<sluice::plugin::SinkInstance>(std::move(plugin), trial, config));
  const std::optional<sluice::plugin::SavedState> fresh;
  return sluice::plugin::trial_to_json(open_and_close<sluice::plugin::SourceInstance>(std::move(plugin), trial, config, fresh));
}

TrialReport migrate(const std::shared_ptr<LoadedPlugin>& plugin, const sluice::plugin::UpgradeTrial& trial) {
  const auto source = sluice::plugin::SourceInstance::create(plugin, trial.request.connector, {.connector_key = "trial"});
  if (!source) return {.failure = source.error()};
  // The parent's timeout comes first.
  const sluice::plugin::CallOptions call{.attempt = 1, .deadline = sluice::system_clock().monotonic() + std::chrono::hours(1)};
  const auto migrated = (*source)->migrate_state({trial.state_version, trial.state}, call);
  return migrated ? TrialReport() : TrialReport{.failure = migrated.error()};
}

std::string try_to_upgrade(const std::filesystem::path& file) {
  const std::string input{std::istreambuf_iterator<char>(std::cin), std::istreambuf_iterator<char>()};
  auto opened = sluice::plugin::open_plugin(file, file.filename().string());
  if (!opened) return sluice::plugin::trial_to_json(std::unexpected(opened.error()));
  const auto plugin = std::make_shared<LoadedPlugin>(*std::move(opened));
  return sluice::plugin::run_upgrade_trials(input, [&](const sluice::plugin::UpgradeTrial& trial) {
    if (trial.state_version != 0) return migrate(plugin, trial);
    const sluice::plugin::TrialRequest& request = trial.request;
    return validate(plugin, {.file = file, .is_sink = request.is_sink, .connector = request.connector, .workers = request.workers},
                    request.config_json);
  });
}

std::string answer_to(std::span<char*> words) {
  const std::string_view kind(words[0]);
  const std::filesystem::path file(words[1]);
  if (kind == "--probe") return inspect(file);
  if (kind == "--upgrade") return try_to_upgrade(file);
  const bool validate_only = kind == "--validate";
  const std::int64_t number = std::strtoll(words[4], nullptr, 10);
  return try_to_open({.file = file,
                      .is_sink = std::string_view(words[2]) == "sink",
                      .connector = words[3],
                      .deadline = std::chrono::milliseconds(validate_only ? 0 : number),
                      .validate_only = validate_only,
                      .workers = validate_only ? number : 1,
                      .key = words.size() > 5 ? words[5] : "trial"});
}

bool is_usage(std::span<char*> words) {
  if (words.empty()) return false;
  const std::string_view kind(words[0]);
  return ((kind == "--probe" || kind == "--upgrade") && words.size() == 2) ||
         (kind == "--open" && (words.size() == 5 || words.size() == 6)) || (kind == "--validate" && words.size() == 5) ||
         (kind == "--serve" && words.size() == 3);
}

}  // namespace

int main(int argc, char** argv) {
  std::span<char*> words(argv + 1, static_cast<std::size_t>(std::max(argc - 1, 0)));
  const char* const interpreter = words.size() > 2 && std::string_view(words[0]) == "--python" ? words[1] : nullptr;
  if (interpreter != nullptr) words = words.subspan(2);
  if (!is_usage(words)) {
    fmt::print(stderr,
               "usage: sluice-plugin-host --probe FILE\n       sluice-plugin-host --open FILE sink|source CONNECTOR DEADLINE_MS [KEY]\n"
               "       sluice-plugin-host --validate FILE sink|source CONNECTOR WORKERS\n"
               "       sluice-plugin-host --upgrade FILE\n"
               "       sluice-plugin-host --serve FILE MEMORY_BYTES\n"
               "For a Python plugin, put --python INTERPRETER first.\n");
    return kUsageExit;
  }
  follow_the_parent();
  const bool serves = std::string_view(words[0]) == "--serve";
  if (!serves) limit_this_process();
  if (interpreter != nullptr) {
    fmt::print(stderr, "{}\n", sluice::plugin::exec_python(interpreter, words).message());
    std::_Exit(EXIT_FAILURE);
  }
  // No destructors of the plugin at the end, here and below: they are not what was asked for, and may hang or crash.
  if (serves) std::_Exit(sluice::isolation::serve(words[1], std::strtoull(words[2], nullptr, 10)));
  // What the plugin prints while it is loaded goes to standard error, not into the answer.
  const int answer = ::dup(STDOUT_FILENO);
  ::dup2(STDERR_FILENO, STDOUT_FILENO);

  const bool written = write_all(answer, answer_to(words) + "\n");
  std::_Exit(written ? EXIT_SUCCESS : EXIT_FAILURE);
}
