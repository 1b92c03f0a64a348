// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/transforms/file_sample.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <tuple>

#include <fmt/format.h>
#include <boost/algorithm/string/replace.hpp>
#include <boost/json.hpp>

#include "runtime/app/plugin_schemas.hpp"
#include "runtime/pipeline/supervisor/connector_plugin.hpp"
#include "runtime/plugin/source_instance.hpp"

namespace sluice::app {
namespace {

constexpr std::chrono::milliseconds kSamplePollWait{20};
constexpr std::chrono::seconds kSampleSilenceMax{120};
// A real key has the file's device and inode, which differ between runs.
constexpr std::string_view kSampleFileKey = "0-0-1";

// Takes the records of the placed file as those of the shown one.
class SampleCollector final : public plugin::RecordSink {
 public:
  SampleCollector(std::string placed, std::string shown) : placed_(std::move(placed)), shown_(std::move(shown)) {}

  plugin::AppendAnswer append(const RecordView& record, std::uint32_t /*output*/, std::optional<PartitionIndex> /*partition*/) override {
    Record& kept = records.inputs.emplace_back().record = Record::copy_of(record);
    kept.id = {};
    if (kept.key) kept.key.emplace(as_bytes(kSampleFileKey).begin(), as_bytes(kSampleFileKey).end());
    kept.headers.clear();
    for (const HeaderView header : record.headers) {
      if (!kept.headers.add(header.name, as_bytes(as_shown(as_text(header.value))))) return plugin::AppendAnswer::kInvalid;
    }
    return plugin::AppendAnswer::kOk;
  }

  plugin::AppendAnswer refuse(const RecordView& record, std::uint32_t output, const plugin::Outcome& why) override {
    const plugin::AppendAnswer answer = append(record, output, std::nullopt);
    records.inputs.back().rejection = as_shown(why.text);
    return answer;
  }

  [[nodiscard]] std::string as_shown(std::string_view text) const { return boost::replace_all_copy(std::string(text), placed_, shown_); }

  SampleRecords records;

 private:
  std::string placed_;
  std::string shown_;
};

// Returns the reason if the source cannot read the file.
std::optional<std::string> poll_sample(plugin::SourceInstance& source, const std::atomic<bool>& finished, std::size_t limit,
                                       SampleCollector& collector) {
  const auto splits = source.list_splits({});
  if (!splits) return splits.error().text;
  for (const std::string& split : *splits) {
    if (const auto assigned = source.assign_split(split, std::nullopt, {}); !assigned) return assigned.error().text;
  }
  Clock::Monotonic deadline = system_clock().monotonic() + kSampleSilenceMax;
  for (std::uint64_t batch = 1; collector.records.inputs.size() < limit; ++batch) {
    const Clock::Monotonic now = system_clock().monotonic();
    const auto wanted = static_cast<std::uint32_t>(std::min<std::size_t>(limit - collector.records.inputs.size(), 1000));
    const plugin::PollReport report =
        source.poll({.records_max = wanted, .wait_until = now + kSamplePollWait, .batch_id = batch, .partitions = 1}, collector, {});
    if (report.failure) return report.failure->text;
    if (report.needs_result()) {
      if (const auto told = source.on_result(batch, /*acknowledged=*/true, {}); !told) return told.error().text;
    }
    for (const plugin::Condition& condition : source.conditions()) {
      if (condition.severity == plugin::Severity::kError) return condition.text;
    }
    if (report.records == 0 && finished) break;
    if (report.records > 0) deadline = now + kSampleSilenceMax;
    if (now > deadline) return fmt::format("the source read nothing for {} seconds", kSampleSilenceMax.count());
  }
  return std::nullopt;
}

}  // namespace

SampleFileReader::SampleFileReader(config::DaemonConfig daemon, config::ConnectorConfig source, boost::json::object settings)
    : daemon_(std::move(daemon)), source_(std::move(source)), settings_(std::move(settings)) {
  // These settings choose among the files, wait for a writer, or read the clock.
  for (const char* key : {"paths", "start_from", "start_at", "ignore_older", "split_by_folder", "list_file", "include_timestamp"})
    settings_.erase(key);
  settings_["exclude"].emplace_array();
  settings_["partial_line_wait"] = "0s";
}

Result<void> SampleFileReader::load_plugin() {
  for (const auto& setting : settings_) {
    const std::string text = boost::json::serialize(setting.value());
    if (!text.contains("${env:") && !text.contains("${file:") && !text.contains("${properties:")) continue;
    return fail(config::Errc::kInvalid, fmt::format("`{}` of {} has a reference that cannot be resolved; `sluice check` names it",
                                                    std::string_view(setting.key()), source_.key));
  }
  if (directory_.empty()) {
    std::error_code error;
    std::string name = (std::filesystem::temp_directory_path(error) / "sluice-sample-XXXXXX").string();
    if (!error && ::mkdtemp(name.data()) == nullptr) error.assign(errno, std::generic_category());
    if (error) return fail(Errc::kIo, fmt::format("cannot create a temporary directory: {}; set TMPDIR", error.message()));
    directory_ = std::filesystem::absolute(name, error);
    catalog_ = make_plugin_catalog(daemon_, directory_ / "plugins");
  }
  SLUICE_TRY(plugin_, pipeline::ConnectorPlugin(*catalog_, source_).load());
  return {};
}

SampleFileReader::~SampleFileReader() {
  std::error_code ignored;
  if (!directory_.empty()) std::filesystem::remove_all(directory_, ignored);
}

// The whole path is kept, because a directory's name can become a column.
Result<std::filesystem::path> SampleFileReader::place(const SampleFile& sample) {
  std::string name = std::filesystem::path("/" + sample.shown_path).lexically_normal().relative_path().string();
  std::ranges::replace_if(name, [](char c) { return std::string_view("*?[]{}\\").contains(c); }, '_');
  if (name.empty() || name.ends_with('/')) name += "sample";
  std::filesystem::path path = directory_ / std::to_string(++placed_) / name;
  std::error_code error;
  std::filesystem::create_directories(path.parent_path(), error);
  if (!error && !sample.file.empty()) {
    std::filesystem::create_symlink(sample.file, path, error);
  } else if (!error && !(std::ofstream(path, std::ios::binary) << sample.content << std::flush)) {
    error.assign(errno, std::generic_category());
  }
  if (error) return fail(Errc::kIo, fmt::format("cannot write {}: {}", path.string(), error.message()));
  return path;
}

Result<SampleRecords> SampleFileReader::read(const SampleFile& sample, std::size_t limit) {
  if (!plugin_) SLUICE_CHECK(load_plugin());
  SLUICE_TRY(const std::filesystem::path path, place(sample));
  settings_["paths"].emplace_array().emplace_back(path.string());
  SampleCollector collector(path.string(), sample.shown_path);
  const auto finished = std::make_shared<std::atomic<bool>>(false);
  plugin::InstanceOptions options{.connector_key = source_.key, .secrets = source_.secrets, .record_bytes_max = source_.record_bytes_max};
  options.job.set_finished = [finished](bool value) { *finished = value; };
  const auto source = plugin::SourceInstance::create(plugin_, source_.connector, std::move(options));
  if (!source) return fail(Errc::kInternal, source.error().text);
  if (const auto opened = (*source)->open(boost::json::serialize(settings_), std::nullopt, {}); !opened)
    return fail(config::Errc::kInvalid, fmt::format("{}: {}", source_.key, collector.as_shown(opened.error().text)));
  const std::optional<std::string> problem = poll_sample(**source, *finished, limit, collector);
  for (plugin::Condition& condition : (*source)->conditions()) {
    condition.text = collector.as_shown(condition.text);
    if (condition.severity == plugin::Severity::kWarning) collector.records.warnings.push_back(std::move(condition));
  }
  std::ignore = (*source)->close({});
  if (problem) return fail(Errc::kDecode, fmt::format("{}: {}", source_.key, collector.as_shown(*problem)));
  return std::move(collector.records);
}

}  // namespace sluice::app
