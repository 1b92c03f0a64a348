// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <atomic>
#include <future>
#include <map>
#include <mutex>
#include <set>
#include <system_error>
#include <thread>

#include <fmt/format.h>
#include <sluice/abi/version.h>

#include "core/base/checksum.hpp"
#include "runtime/base/cpu_count.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/plugin_version.hpp"
#include "runtime/plugin/inspection/elf_file.hpp"
#include "runtime/plugin/inspection/plugin_file.hpp"
#include "runtime/plugin/inspection/probe.hpp"
#include "runtime/plugin/inspection/python_file.hpp"
#include "runtime/plugin/loaded_plugin.hpp"
#include "runtime/plugin/open_plugin.hpp"
#include "runtime/plugin/plugin.hpp"
#include "runtime/plugin/projects/project_directory.hpp"
#include "runtime/plugin/projects/releases.hpp"
#include "runtime/plugin/trial.hpp"

namespace sluice::plugin {

namespace fs = std::filesystem;

namespace {

constexpr std::size_t kProbeCacheMax = 1024;
constexpr std::size_t kListedFilesMax = 4096;
constexpr unsigned kProbesAtOnceMax = 8;
constexpr std::string_view kProbeProgramName = "sluice-plugin-host";
constexpr std::string_view kSuffix = ".so";

fs::path own_folder() {
  const auto self = files::own_program();
  return self ? self->parent_path() : fs::path("/usr/bin");
}

// Each place once, in order. A place that is named twice in different ways (a/../b) is still one.
std::vector<fs::path> all_places(const std::vector<fs::path>& search_path) {
  const fs::path here = own_folder();
  std::vector<fs::path> candidates = search_path;
  candidates.push_back(here / ".." / "plugins");
  candidates.push_back(here / "plugins");
  candidates.push_back(here / ".." / "lib" / "sluice" / "plugins");
  candidates.emplace_back("/usr/lib/sluice/plugins");
  std::vector<fs::path> places;
  for (const fs::path& candidate : candidates) {
    fs::path place = candidate.lexically_normal();
    if (std::ranges::find(places, place) == places.end()) places.push_back(std::move(place));
  }
  return places;
}

bool is_there(const fs::path& file) {
  std::error_code ignored;
  return fs::exists(file, ignored);
}

fs::path link_target(const fs::path& file) {
  std::error_code error;
  const fs::path target = fs::canonical(file, error);
  return error ? file : target;
}

// Every path that `plugin` may mean, in the order of the search. Project directories that were not installed come last, so that a
// checkout below the search path hides no plugin.
std::vector<fs::path> candidate_files(std::string_view plugin, const std::vector<fs::path>& places) {
  const bool has_folder = plugin.contains('/');
  const bool has_suffix = plugin.ends_with(kSuffix) || plugin.ends_with(kPythonSuffix);
  std::vector<fs::path> candidates;
  if (has_folder || has_suffix) {
    const fs::path path = fs::absolute(fs::path(plugin));
    candidates.push_back(pinned_to_release(project_entry(path).value_or(path)));
  }
  if (has_folder) return candidates;
  std::vector<fs::path> projects;
  for (const fs::path& place : places) {
    if (const auto entry = plugin.starts_with('.') ? std::nullopt : project_entry(place / plugin)) {
      const fs::path file = pinned_to_release(*entry);
      (is_in_release(file) ? candidates : projects).push_back(file);
    }
    candidates.push_back(place / fmt::format("{}{}", plugin, has_suffix ? "" : kSuffix));
    if (!has_suffix) candidates.push_back(place / fmt::format("{}{}", plugin, kPythonSuffix));
  }
  candidates.insert(candidates.end(), projects.begin(), projects.end());
  return candidates;
}

// Files of the same name are in the order of the search.
std::vector<fs::path> listed_files(const std::vector<fs::path>& places) {
  std::vector<fs::path> files;
  std::vector<fs::path> projects;
  for (const fs::path& place : places) {
    for (const fs::path& path : sorted_entries(place)) {
      if (path.extension() == kSuffix || (is_python_file(path) && !path.filename().string().starts_with('_'))) {
        files.push_back(path);
      } else if (const auto entry = project_entry(path)) {
        const fs::path file = pinned_to_release(*entry);
        (is_in_release(file) ? files : projects).push_back(file);
      }
    }
  }
  // A project may itself be on the search path.
  std::set<fs::path> seen;
  for (const fs::path& file : files) seen.insert(link_target(file));
  for (const fs::path& file : projects) {
    if (seen.insert(link_target(file)).second) files.push_back(file);
  }
  files.resize(std::min(files.size(), kListedFilesMax));
  return files;
}

std::string code_digest_of(std::string_view contents) {
  return to_hex(xxh3_128(as_bytes(contents)));
}

// What can be said without running anything of the file.
Result<void> judge_contents(std::string_view contents, std::string_view name) {
  SLUICE_TRY(const ElfSymbols symbols, read_elf(contents, name));
  return check_symbols(symbols, SLUICE_ABI_SANITIZER_TAG, name);
}

Result<std::optional<Outcome>> validate_loaded(LoadedPlugin& plugin, const TrialRequest& request) {
  const auto index = plugin.find(request.is_sink, request.connector);
  const TrialReport report{.failure = index ? plugin.validate(*index, request.config_json) : index.error()};
  SLUICE_TRY(TrialReport masked, trial_from_json(trial_to_json(report), request.plugin, request.secrets));
  return std::move(masked.failure);
}

}  // namespace

struct PluginCatalog::Impl {
  Options options;
  std::vector<fs::path> places;

  std::mutex cache_mutex;
  std::map<FileStamp, PluginDescription> cache;
  std::map<std::string, fs::path> retained;                                         // by code digest; also under cache_mutex
  std::map<std::string, std::shared_future<Result<PluginDescription>>> inspecting;  // by file and code digest; also under cache_mutex

  // One per contents that were ever asked for. Its mutex is held while they are copied, inspected and initialised, so that different
  // plugins load side by side and the same one only once.
  struct Slot {
    std::mutex mutex;
    std::shared_ptr<LoadedPlugin> plugin;
  };
  std::once_flag old_copies_removed;
  std::mutex slots_mutex;
  std::map<std::string, std::shared_ptr<Slot>> slots;  // by sha256

  // Without a copy_dir, load() opens the library itself and probes nothing. The catalog then also inspects and validates that file in this
  // process. This suits a command that ends with its job, and that could not survive the plugin's crash anyway.
  std::map<fs::path, std::shared_ptr<LoadedPlugin>> in_place;  // under slots_mutex
  [[nodiscard]] Result<std::shared_ptr<LoadedPlugin>> load_in_place(const fs::path& file);
  [[nodiscard]] std::shared_ptr<LoadedPlugin> loaded_in_place(const fs::path& file);

  [[nodiscard]] Result<HostCommand> host_of(const fs::path& file) const;
  [[nodiscard]] Result<PluginDescription> inspect_file(const fs::path& file);
  [[nodiscard]] Result<PluginDescription> inspect_script_together(const fs::path& file);
  [[nodiscard]] std::vector<fs::path> python_sources(const fs::path& file) const;
  [[nodiscard]] std::string python_digest(const fs::path& file) const;
  [[nodiscard]] std::optional<PluginDescription> cached(const FileStamp& stamp, const fs::path& file);
  void remember(const FileStamp& stamp, const PluginDescription& description);
  [[nodiscard]] std::shared_ptr<Slot> slot_of(const std::string& sha256);

  // One read: what is judged, hashed, copied, inspected and loaded are the same bytes, whatever happens to the file meanwhile.
  struct Judged {
    fs::path file;
    files::Pages contents;
    std::string sha256;
    std::shared_ptr<Slot> slot;
  };
  [[nodiscard]] Result<Judged> judge(const PluginCatalog& catalog, std::string_view plugin);
  // With the slot's mutex held.
  [[nodiscard]] Result<fs::path> write_copy(const Judged& judged);
  [[nodiscard]] Result<PlacedPlugin> copy_and_inspect(const Judged& judged);
};

Result<PluginCatalog::Impl::Judged> PluginCatalog::Impl::judge(const PluginCatalog& catalog, std::string_view plugin) {
  Judged out;
  SLUICE_TRY(out.file, catalog.resolve(plugin));
  SLUICE_CHECK(stamp_of(out.file));
  SLUICE_TRY(out.contents, files::read_into_pages(out.file, kPluginFileBytesMax));
  SLUICE_CHECK(judge_contents(out.contents.text(), out.file.string()));
  out.sha256 = sha256_hex(out.contents.text());
  out.slot = slot_of(out.sha256);
  return out;
}

Result<fs::path> PluginCatalog::Impl::write_copy(const Judged& judged) {
  std::call_once(old_copies_removed, [&] { remove_private_copies(options.copy_dir); });
  fs::path copy = options.copy_dir / judged.sha256 / judged.file.filename();
  if (copy == judged.file) return copy;  // retain() wrote it
  return write_private_copy(options.copy_dir, judged.sha256, judged.file.filename().string(), judged.contents.text());
}

Result<PlacedPlugin> PluginCatalog::Impl::copy_and_inspect(const Judged& judged) {
  PlacedPlugin out;
  SLUICE_TRY(out.copy, write_copy(judged));
  SLUICE_TRY(out.host, host_of(out.copy));
  SLUICE_TRY(out.description, probe(out.host, out.copy, judged.file.string(), options.probe_timeout));
  out.description.file = judged.file;
  out.description.code_digest = code_digest_of(judged.contents.text());
  return out;
}

Result<std::shared_ptr<LoadedPlugin>> PluginCatalog::Impl::load_in_place(const fs::path& file) {
  const std::lock_guard lock(slots_mutex);
  if (const auto found = in_place.find(file); found != in_place.end()) return found->second;
  SLUICE_CHECK(stamp_of(file));
  SLUICE_TRY(const files::Pages contents, files::read_into_pages(file, kPluginFileBytesMax));
  SLUICE_CHECK(judge_contents(contents.text(), file.string()));
  SLUICE_TRY(OpenedPlugin opened, open_plugin(file, file.string()));
  opened.description.file = file;
  opened.description.code_digest = code_digest_of(contents.text());
  return in_place[file] = std::make_shared<LoadedPlugin>(std::move(opened));
}

std::shared_ptr<LoadedPlugin> PluginCatalog::Impl::loaded_in_place(const fs::path& file) {
  const std::lock_guard lock(slots_mutex);
  const auto found = in_place.find(file);
  return found == in_place.end() ? nullptr : found->second;
}

std::shared_ptr<PluginCatalog::Impl::Slot> PluginCatalog::Impl::slot_of(const std::string& sha256) {
  const std::lock_guard lock(slots_mutex);
  std::shared_ptr<Slot>& slot = slots[sha256];
  if (!slot) slot = std::make_shared<Slot>();
  return slot;
}

std::optional<PluginDescription> PluginCatalog::Impl::cached(const FileStamp& stamp, const fs::path& file) {
  const std::lock_guard lock(cache_mutex);
  const auto found = cache.find(stamp);
  if (found == cache.end()) return std::nullopt;
  PluginDescription description = found->second;
  description.file = file;
  return description;
}

void PluginCatalog::Impl::remember(const FileStamp& stamp, const PluginDescription& description) {
  const std::lock_guard lock(cache_mutex);
  if (cache.size() >= kProbeCacheMax) cache.clear();
  cache.insert_or_assign(stamp, description);
}

Result<HostCommand> PluginCatalog::Impl::host_of(const fs::path& file) const {
  if (!is_python_file(file)) return HostCommand{options.probe_program.string()};
  SLUICE_TRY(const fs::path interpreter, interpreter_of(file, options.python));
  return HostCommand{options.probe_program.string(), "--python", interpreter.string()};
}

std::vector<fs::path> PluginCatalog::Impl::python_sources(const fs::path& file) const {
  const fs::path script = link_target(file);
  std::vector<fs::path> sources = options.python_files ? options.python_files(script) : std::vector{script};
  std::ranges::sort(sources);
  return sources;
}

// Paths count relative to the plugin, so that the same files in another directory have the same digest.
std::string PluginCatalog::Impl::python_digest(const fs::path& file) const {
  const fs::path directory = link_target(file).parent_path();
  std::string listing = project_packages(link_target(file));
  for (const fs::path& source : python_sources(file)) {
    listing += fmt::format("{} {}\n", source.lexically_relative(directory).string(),
                           code_digest_of(files::read(source, kPluginFileBytesMax).value_or("")));
  }
  return code_digest_of(listing);
}

Result<PluginDescription> PluginCatalog::Impl::inspect_file(const fs::path& file) {
  if (const auto loaded = loaded_in_place(file)) return loaded->description();
  SLUICE_TRY(const FileStamp stamp, stamp_of(file));
  SLUICE_TRY(const HostCommand host, host_of(file));
  // Not cached: the description also depends on the modules that the file imports.
  const bool is_script = is_python_file(file);
  if (auto known = is_script ? std::nullopt : cached(stamp, file)) return *std::move(known);
  // Taken before the probe, so that the next inspection notices an edit during this one.
  std::string digest;
  if (is_script) {
    digest = python_digest(file);
  } else {
    SLUICE_TRY(const files::Pages contents, files::read_into_pages(file, kPluginFileBytesMax));
    SLUICE_CHECK(judge_contents(contents.text(), file.string()));
    digest = code_digest_of(contents.text());
  }
  SLUICE_TRY(PluginDescription description, probe(host, file, file.string(), options.probe_timeout));
  description.code_digest = std::move(digest);
  // Only what was found good is remembered: a missing library may be installed without a change of this file.
  if (!is_script) remember(stamp, description);
  return description;
}

// Connectors that start at the same time share one probe. A probe for each would overload the machine and time out.
Result<PluginDescription> PluginCatalog::Impl::inspect_script_together(const fs::path& file) {
  const std::string key = fmt::format("{} {}", file.string(), python_digest(file));
  std::unique_lock lock(cache_mutex);
  const auto [entry, is_first] = inspecting.try_emplace(key);
  if (is_first) entry->second = std::async(std::launch::deferred, [this, file] { return inspect_file(file); }).share();
  const auto inspection = entry->second;
  lock.unlock();
  inspection.wait();
  lock.lock();
  if (is_first) inspecting.erase(key);
  return inspection.get();
}

PluginCatalog::PluginCatalog(Options options) : impl_(std::make_unique<Impl>()) {
  impl_->places = all_places(options.search_path);
  impl_->options = std::move(options);
  if (impl_->options.probe_program.empty()) impl_->options.probe_program = own_folder() / kProbeProgramName;
}

PluginCatalog::~PluginCatalog() = default;

const std::vector<fs::path>& PluginCatalog::places() const {
  return impl_->places;
}

Result<fs::path> PluginCatalog::resolve(std::string_view plugin) const {
  if (plugin.empty()) return fail(Errc::kNotFound, "the plugin name is empty");
  const bool has_folder = plugin.find('/') != std::string_view::npos;
  std::string tried;
  for (const fs::path& candidate : candidate_files(plugin, impl_->places)) {
    if (is_there(candidate / "pyproject.toml") || is_there(candidate / "CMakeLists.txt")) {
      return fail(Errc::kNotFound, fmt::format("the project {} has no plugin file with the directory's name; use `sluice plugin install`",
                                               candidate.string()));
    }
    if (is_there(candidate)) return candidate;
    if (is_python_file(candidate) && !plugin.ends_with(kPythonSuffix)) continue;  // the message names each directory once
    tried += fmt::format("{}{}", tried.empty() ? "" : ", ", candidate.string());
  }
  const char* const advice = has_folder ? ""
                                        : ". Install a project with `sluice plugin install DIR`. To search another directory, add it to "
                                          "[plugins] path and restart the daemon";
  return fail(Errc::kNotFound, fmt::format("plugin '{}' was not found; searched: {}{}", plugin, tried, advice));
}

bool PluginCatalog::is_python(std::string_view plugin) const {
  const auto file = resolve(plugin);
  return file && is_python_file(*file);
}

std::vector<std::pair<fs::path, Result<PluginDescription>>> PluginCatalog::list() {
  std::vector<std::pair<fs::path, Result<PluginDescription>>> out;
  for (fs::path& file : listed_files(impl_->places)) out.emplace_back(std::move(file), fail(Errc::kLoadFailed, "not inspected"));
  std::atomic<std::size_t> next{0};
  const auto work = [&] {
    for (std::size_t i = next++; i < out.size(); i = next++) out[i].second = impl_->inspect_file(out[i].first);
  };
  const std::size_t threads = std::min<std::size_t>(std::min<std::size_t>(usable_cpus(), kProbesAtOnceMax), out.size());
  std::vector<std::jthread> workers;
  for (std::size_t i = 1; i < threads; ++i) workers.emplace_back(work);
  work();
  workers.clear();
  return out;
}

Result<PluginDescription> PluginCatalog::inspect(std::string_view plugin) {
  SLUICE_TRY(const fs::path file, resolve(plugin));
  return impl_->inspect_file(file);
}

Result<PluginDescription> PluginCatalog::select(std::string_view plugin, std::string_view pin) {
  if (pin.empty()) return inspect(plugin);
  SLUICE_CHECK(resolve(plugin));
  std::string found;
  for (const fs::path& file : candidate_files(plugin, impl_->places)) {
    if (!is_there(file)) continue;
    auto description = impl_->inspect_file(file);
    // A file that cannot be inspected may be the right one. Skipping it would change the version without notice.
    if (!description || pin_admits(pin, description->version)) return description;
    found += fmt::format("; {} has version {}", file.string(), description->version);
  }
  return fail(Errc::kVersionMismatch, fmt::format("no usable version matches plugin_version = \"{}\"{}", pin, found));
}

std::string PluginCatalog::file_stamps(std::string_view plugin) const {
  std::string stamps;
  for (const fs::path& candidate : candidate_files(plugin, impl_->places)) {
    if (!is_there(candidate)) continue;
    std::vector<fs::path> parts{candidate};
    if (is_python_file(candidate)) {
      parts = impl_->python_sources(candidate);
      parts.push_back(link_target(candidate).parent_path() / "pyproject.toml");  // it may hold the version
      stamps += project_packages(link_target(candidate));
    }
    for (const fs::path& part : parts) {
      const FileStamp stamp = stamp_of(part).value_or(FileStamp());
      stamps += fmt::format("{} {} {} {}\n", part.string(), stamp.inode, stamp.size, stamp.ctime_ns);
    }
  }
  return stamps;
}

Result<std::optional<Outcome>> PluginCatalog::try_open(const TrialRequest& request) {
  SLUICE_TRY(TrialReport report, trial(request));
  return std::move(report.failure);
}

Result<TrialReport> PluginCatalog::trial(const TrialRequest& request) {
  SLUICE_TRY(const fs::path file, resolve(request.plugin));
  SLUICE_CHECK(impl_->inspect_file(file));
  SLUICE_TRY(const HostCommand host, impl_->host_of(file));
  return plugin::try_open(host, file, request);
}

Result<std::optional<Outcome>> PluginCatalog::validate(const TrialRequest& request) {
  SLUICE_TRY(const fs::path file, resolve(request.plugin));
  SLUICE_CHECK(impl_->inspect_file(file));
  if (const auto loaded = impl_->loaded_in_place(file); loaded && request.workers == 1) return validate_loaded(*loaded, request);
  SLUICE_TRY(const HostCommand host, impl_->host_of(file));
  return try_validate(host, file, request, impl_->options.probe_timeout);
}

Result<PlacedPlugin> PluginCatalog::place(std::string_view plugin) {
  if (is_python(plugin)) {
    PlacedPlugin script;
    SLUICE_TRY(script.copy, resolve(plugin));
    SLUICE_TRY(script.description, impl_->inspect_script_together(script.copy));
    SLUICE_TRY(script.host, impl_->host_of(script.copy));
    return script;
  }
  SLUICE_TRY(const Impl::Judged judged, impl_->judge(*this, plugin));
  const std::lock_guard lock(judged.slot->mutex);
  return impl_->copy_and_inspect(judged);
}

Result<void> PluginCatalog::retain(const fs::path& file, const std::string& code_digest) {
  if (is_python_file(file) || retained(code_digest)) return {};
  SLUICE_TRY(const Impl::Judged judged, impl_->judge(*this, file.string()));
  if (code_digest_of(judged.contents.text()) != code_digest) return {};
  const std::scoped_lock writing(judged.slot->mutex);
  SLUICE_TRY(fs::path copy, impl_->write_copy(judged));
  const std::lock_guard lock(impl_->cache_mutex);
  impl_->retained.emplace(code_digest, std::move(copy));
  return {};
}

std::optional<fs::path> PluginCatalog::retained(const std::string& code_digest) const {
  const std::lock_guard lock(impl_->cache_mutex);
  const auto found = impl_->retained.find(code_digest);
  return found == impl_->retained.end() ? std::nullopt : std::optional(found->second);
}

Result<std::shared_ptr<LoadedPlugin>> PluginCatalog::load(std::string_view plugin) {
  if (impl_->options.copy_dir.empty()) {
    SLUICE_TRY(const fs::path file, resolve(plugin));
    return impl_->load_in_place(file);
  }
  SLUICE_TRY(const Impl::Judged judged, impl_->judge(*this, plugin));
  const std::lock_guard lock(judged.slot->mutex);
  if (judged.slot->plugin) return judged.slot->plugin;
  SLUICE_TRY(const PlacedPlugin placed, impl_->copy_and_inspect(judged));
  SLUICE_TRY(OpenedPlugin opened, open_plugin(placed.copy, judged.file.string()));
  opened.description.file = judged.file;
  opened.description.code_digest = placed.description.code_digest;
  judged.slot->plugin = std::make_shared<LoadedPlugin>(std::move(opened));
  return judged.slot->plugin;
}

}  // namespace sluice::plugin
