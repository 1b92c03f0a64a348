// SPDX-License-Identifier: Apache-2.0
// Plugins as the pipeline sees them: found, probed in a child process, loaded from a private copy, and called through checked wrappers.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.hpp"

namespace sluice::plugin {

enum class Errc : std::uint8_t {
  kNotFound,
  kNotALibrary,
  kWrongArchitecture,
  kMissingLibrary,
  kNoEntrySymbol,
  kTooNew,
  kTooOld,
  kBuildMismatch,
  kEntryRefused,
  kProbeCrashed,
  kProbeTimeout,
  kSanitizerMismatch,
  kNoSuchConnector,
  kUnsupportedExtension,
  kWritableByOthers,
  kLoadFailed,
  kBadDescriptor,
  kNoInterpreter,
  kVersionMismatch
};
[[nodiscard]] const ErrorInfo& error_info(Errc code);

struct ActionDescriptor {
  std::string name;
  std::string summary;
  bool is_detached = false;
  bool changes_data = false;
};

struct ConnectorDescriptor {
  std::string id;
  bool is_sink = false;
  std::string summary;
  std::string version;
  bool replay_idempotent = false;
  bool ordered = false;
  bool own_positions = false;
  bool parallel = false;    // several instances may share the partitions
  bool node_local = false;  // uses files or ports of one machine, so a cluster must not move it
  bool bulk = false;        // gets larger and less frequent batches
  std::uint32_t batches_in_flight_max = 1;
  std::uint32_t state_version = 0;  // sources: of the state they write
  std::string config_schema_json;
  std::vector<std::string> required_extensions;  // of the host, by id
  std::string refusal;                           // why this host cannot run the connector (an extension it lacks), or empty
  bool can_wait = false;                         // sources: the origin keeps unread data
  bool writes_objects = false;                   // sinks: each flush ends an immutable object
  bool drains = false;                           // sources: polled until empty before a clean stop
  std::vector<ActionDescriptor> actions{};

  // Null if there is no such action.
  [[nodiscard]] const ActionDescriptor* action(std::string_view name) const;
};

// A code of the plugin's outcomes or conditions, for `sluice explain`.
struct CodeDescriptor {
  std::string name;
  ErrorKind kind = ErrorKind::kGiveUp;
  std::string explanation;
};

struct PluginDescription {
  std::string id;  // as the library says; `plugin = "…"` names the file's stem, which the build makes the same
  std::filesystem::path file;
  std::string version;
  std::string sdk_version;
  std::string build_id;
  std::uint32_t abi_minor = 0;
  std::vector<ConnectorDescriptor> connectors;
  std::vector<CodeDescriptor> codes{};
  std::string code_digest{};  // of the file and, for Python, of its helper modules; set by PluginCatalog
};

class LoadedPlugin;  // loaded_plugin.hpp
struct Outcome;      // outcome.hpp
struct TrialReport;  // trial.hpp

// A connector to be opened once, to see whether it can be.
struct TrialRequest {
  std::string plugin;
  std::string connector;  // its id in the plugin; empty = the only one of its kind
  bool is_sink = false;
  std::string config_json;
  std::vector<std::string> secrets;  // masked in what comes back
  std::chrono::milliseconds deadline{};
  std::uint32_t workers = 1;  // validate() rejects more than one for a source without splits
  std::string key = "trial";  // of the connector; only a change source is opened under it
};

// The start of the command line that runs a plugin in a child process: sluice-plugin-host and, for a Python plugin, its options.
using HostCommand = std::vector<std::string>;

// A plugin that was found, judged and inspected, and its private copy.
struct PlacedPlugin {
  PluginDescription description;
  std::filesystem::path copy;  // a Python plugin is not copied, because it may import the files beside it
  HostCommand host{};
};

// The plugin search path and everything loaded from it. One per process, kept as long as instances live. Thread-safe.
class PluginCatalog {
 public:
  struct Options {
    std::vector<std::filesystem::path> search_path;  // looked through first, in order
    std::filesystem::path probe_program;             // sluice-plugin-host; empty = beside this program
    std::filesystem::path copy_dir;                  // <data_dir>/plugins; only load() uses it, and removes older copies from it
    std::chrono::milliseconds probe_timeout{10'000};
    std::filesystem::path python{};  // runs the Python plugins that have no .venv; empty = python3 from PATH
    // Lists a Python file and its helper modules. Empty = the file has none.
    std::function<std::vector<std::filesystem::path>(const std::filesystem::path&)> python_files{};
  };
  explicit PluginCatalog(Options options);
  ~PluginCatalog();

  // Options::search_path, then the places that belong to the installation of this program.
  [[nodiscard]] const std::vector<std::filesystem::path>& places() const;
  // Turns an id ("file_sink": <place>/file_sink.so or .py) or a path (with a slash, or ending in .so or .py) into a file, or kNotFound
  // naming every place searched.
  [[nodiscard]] Result<std::filesystem::path> resolve(std::string_view plugin) const;
  // Whether the plugin is a Python file. Such a plugin cannot be loaded: it always runs in a child process.
  [[nodiscard]] bool is_python(std::string_view plugin) const;
  // Every *.so and *.py of all places, probed in parallel, by path; a file that fails carries its error.
  [[nodiscard]] std::vector<std::pair<std::filesystem::path, Result<PluginDescription>>> list();
  // Judges the file without loading it, then probes it in a child process, whose death is the plugin's error. Cached by device, inode, size
  // and mtime.
  [[nodiscard]] Result<PluginDescription> inspect(std::string_view plugin);
  // Inspects the first file of the search path whose version `pin` admits. An empty pin takes the first file. Errors: kVersionMismatch,
  // and those of inspect().
  [[nodiscard]] Result<PluginDescription> select(std::string_view plugin, std::string_view pin);
  // A text that changes when a file that select() could choose is added, removed or written. Runs no code of the plugin.
  [[nodiscard]] std::string file_stamps(std::string_view plugin) const;
  // Opens the connector in a child process, without a state and without a record, and closes it. Nothing: it opened. An outcome: why not,
  // as the connector says it. An error: the plugin could not be used, died, or did not come back by the deadline.
  [[nodiscard]] Result<std::optional<Outcome>> try_open(const TrialRequest& request);
  // Like try_open, and also returns the conditions that the connector set while it opened.
  [[nodiscard]] Result<TrialReport> trial(const TrialRequest& request);
  // Runs the connector's own validation of the configuration in a child process, without opening it. Returns the first fault, or nothing
  // if the configuration is valid or the plugin has no validator. Uses probe_timeout instead of the request's deadline.
  [[nodiscard]] Result<std::optional<Outcome>> validate(const TrialRequest& request);
  // Copies the file to <copy_dir>/<sha256>/, inspects the copy and loads it. The same contents are loaded once; a rebuilt file is another
  // plugin.
  [[nodiscard]] Result<std::shared_ptr<LoadedPlugin>> load(std::string_view plugin);
  // The same without loading it: for those who load it elsewhere.
  [[nodiscard]] Result<PlacedPlugin> place(std::string_view plugin);
  // Makes the private copy of a library ahead of its first load. Does nothing for Python, or if the file has another digest by now.
  [[nodiscard]] Result<void> retain(const std::filesystem::path& file, const std::string& code_digest);
  // The copy that retain() made, for load() and place().
  [[nodiscard]] std::optional<std::filesystem::path> retained(const std::string& code_digest) const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace sluice::plugin
