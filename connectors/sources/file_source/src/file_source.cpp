// SPDX-License-Identifier: Apache-2.0
#include "file_source.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <system_error>

#include <sluice/split_name.hpp>

#include "connectors/lib/readers/plan/plan.hpp"
#include "file_reader.hpp"

namespace sluice::file_source {
namespace {

constexpr std::uint64_t kFolderIntervalNs = 1'000'000'000;

// Shows the conditions that belong to no reader. No folder has this name.
constexpr const char* kAllPatterns = "*";

SourceState read_state(std::string_view state, std::uint32_t version = kStateVersion) {
  try {
    SourceState decoded = decode_state(state, version);
    if (!decoded.csv_plan.empty()) readers::CsvColumns::check(decoded.csv_columns, decoded.csv_plan);
    return decoded;
  } catch (const std::runtime_error& e) {
    throw FatalError("file.corrupt_state", e.what(),
                     {.hint = "Inspect it with `sluice state show`. Without a state, every file is read again from its beginning."});
  }
}

// The folder itself, if that can be the name of a split.
std::string split_name(const std::string& folder) {
  if (is_split_name(folder)) return folder;
  return fmt::format("folder {:016x}", XXH3_64bits(folder.data(), folder.size()));
}

std::vector<std::string> default_exclusions() {
  return {"*.gz", "*.xz", "*.zst", "*.bz2"};
}

void validate_patterns(const std::string& pointer, const std::vector<std::string>& paths, const std::vector<std::string>& exclude) {
  try {
    const PathPatterns patterns(paths, exclude);
  } catch (const std::invalid_argument& e) {
    throw ConfigError(pointer, e.what());
  }
}

// Throws ConfigError.
TailOptions tail_options(const FileSourceConfig& config) {
  const bool detects = config.detect_format && config.format == readers::FileFormat::kLines;
  const readers::Options scan{.format = detects ? readers::FileFormat::kDetected : config.format,
                              .lines = {.max_line_bytes = config.max_line_bytes.bytes, .cut_long_lines = true, .encoding = config.encoding},
                              .long_line = config.long_line,
                              .multiline = readers::MultilineRule(config.multiline),
                              .csv = config.csv,
                              .array_field = config.array_field,
                              .detects_tables = config.detect_tables,
                              .skips_uploads = config.skip_uploads,
                              .list = config.list};
  scan.check();
  const std::optional<Duration> wait = parse_duration(config.partial_line_wait);
  if (!wait && config.partial_line_wait != "never") {
    throw ConfigError("/partial_line_wait", fmt::format("\"{}\" is not a duration", config.partial_line_wait),
                      "Use a value such as \"30s\" or \"5m\", or \"never\".");
  }
  return {.scan = scan,
          .rotated_wait_ns = time_after_ns(0, config.rotated_wait),
          .partial_line_wait_ns = wait ? std::optional(time_after_ns(0, *wait)) : std::nullopt,
          .multiline_timeout_ns = time_after_ns(0, config.multiline.timeout)};
}

FileSetOptions file_set_options(const FileSourceConfig& config, const Context& context) {
  FileSetOptions options{.paths = config.paths, .exclude = config.exclude, .tail = tail_options(config), .compression = config.compression};
  options.docker = config.docker;
  options.include_metadata = config.include_metadata;
  options.include_timestamp = config.include_timestamp;
  options.ignore_older_ns = static_cast<std::int64_t>(time_after_ns(0, config.ignore_older));
  options.tail.is_one_off = context.is_one_off();
  if (config.exclude == default_exclusions()) {
    std::erase_if(options.exclude,
                  [&](const std::string& glob) { return includes(config.compression, readers::compression_of_name(glob)); });
  }
  return options;
}

}  // namespace

void FileSourceConfig::bind(Binding<FileSourceConfig>& b) {
  b.required("paths", &FileSourceConfig::paths, {.min = 1, .max = 256},
             "Glob patterns of the files to read, absolute or relative to the connector file.");
  b.path_pattern("paths");
  b.optional("exclude", &FileSourceConfig::exclude, default_exclusions(), {.min = 0, .max = 256},
             "Glob patterns of files to skip. A pattern with a slash matches the path; others match the file name.");
  b.optional("start_from", &FileSourceConfig::start_from, StartFrom::kEarliest,
             "Where to start in the files that exist when the connector first runs. Later files are read in full.");
  b.value_alias("start_from", "beginning", "earliest");
  b.value_alias("start_from", "end", "latest");
  b.alias("start_at", "start_from", {{"beginning", "earliest"}, {"end", "latest"}});
  b.optional("ignore_older", &FileSourceConfig::ignore_older, Duration(0), {Duration(0), std::chrono::days(3650)},
             "Start at the end of a newly found file that has been unmodified for this long. 0 reads files of any age. "
             "Removing the setting does not bring skipped lines back.");
  b.optional("encoding", &FileSourceConfig::encoding, "auto", {.min = 1, .max = 64},
             "`auto` (UTF-8, UTF-16 or UTF-32), `binary`, or an iconv name such as `windows-1252`. "
             "Invalid characters become U+FFFD. A byte order mark overrides the setting, and is dropped at the start of a line, as NUL "
             "bytes are. `binary` turns all of this off.");
  b.optional("compression", &FileSourceConfig::compression, readers::Compression::kNone,
             "Which compressed files to read and to drop from the default `exclude`. `auto` is gzip and zstd, detected by content. "
             "Such a file is read once it is complete and its checksum matches. Other formats are skipped.");
  b.alias("gzip", "compression", {{"true", "gzip"}, {"false", "none"}});
  b.optional("max_line_bytes", &FileSourceConfig::max_line_bytes, 8 * kMiB, {Size{1}, 64 * kMiB},
             "Maximum size of a line, multiline record, CSV row or JSON value. "
             "A longer multiline record continues in a new record, with a warning. The connector's failure policy applies to a "
             "record above the daemon's `max_record_bytes`, as it does to a line that is cut at the default.");
  b.optional("long_line", &FileSourceConfig::long_line, readers::LongLine::kCut,
             "Whether to truncate a longer line, skip it, or stop with an error. "
             "A cut line has its original length in the header `file.line_bytes`. The counters are cut_lines_total and "
             "skipped_lines_total, and both raise a warning. `stop` fails a one-off job; a daemon keeps retrying, which "
             "can block other files.");
  b.optional("partial_line_wait", &FileSourceConfig::partial_line_wait, "5m", {.min = 1, .max = 64},
             "A last line without a newline is delivered once the file has been unmodified for this long. A duration or `never`. "
             "The record then has the header `file.partial`, as after `rotated_wait` or at the end of a one-off job. If the line grows "
             "later, its rest has `file.continued`; a CSV file stops at that row, unless you set `csv.keep_bad_rows`. A one-off job "
             "waits this long for a writer that has the file open. With `never`, the line stays unread and fails that job.");
  b.optional("rotated_wait", &FileSourceConfig::rotated_wait, std::chrono::seconds(30), {Duration(0), std::chrono::hours(24)},
             "A rotated or deleted file is considered complete once it has been unmodified for this long.");
  b.optional("max_files", &FileSourceConfig::max_files, 512, {1, 16'384},
             "Maximum files kept open (per directory with split_by_folder). Other files are opened when they change. "
             "The source keeps the most recently modified ones open. All file sources share half of the process's descriptor limit. The "
             "gauge is open_files.");
  b.optional("split_by_folder", &FileSourceConfig::split_by_folder, false,
             "Read each directory independently, so that several `workers` can share the work. "
             "Each directory is a split, with its own positions and its own limits of 30,000 tracked and `max_files` open files. Only "
             "the first 1024 in name order are read. Turning it on later keeps the positions. It cannot be combined with start_from = "
             "'latest'. A file that moves to another matching directory is read again, so avoid the setting if `paths` matches "
             "logrotate's olddir. A file that is linked into several directories is read in its real one if that matches, and "
             "otherwise in the one that sorts first, so a new link can repeat it.");
  b.optional("include_metadata", &FileSourceConfig::include_metadata, true,
             "Give each record the file's key and the header `file.path`, which has its last known path. The key is "
             "<device>-<inode>-<serial>. The first two are in hex, and the serial is a number that the source gives each new file.");
  b.optional("include_timestamp", &FileSourceConfig::include_timestamp, false, "Use the time of reading as the origin timestamp.");
  b.section("multiline", &FileSourceConfig::multiline, "Joins related lines, such as a stack trace, into one record.");
  b.optional("format", &FileSourceConfig::format, readers::FileFormat::kLines,
             "How files are divided into records. `auto` chooses by each file's content and name, and reads `*.csv` and `*.tsv` as CSV.");
  b.optional("detect_format", &FileSourceConfig::detect_format, true,
             "With lines as the format, recognise Parquet, Avro containers, indented JSON and container logs, and read them as such.");
  b.optional("detect_tables", &FileSourceConfig::detect_tables, false, readers::kDetectTablesDescription);
  b.optional("skip_uploads", &FileSourceConfig::skip_uploads, false, readers::kSkipUploadsDescription);
  b.optional("array_field", &FileSourceConfig::array_field, "", {.min = 0, .max = 1024},
             "The member of each top-level JSON object whose array holds the records. `.` is the object itself.");
  b.section("csv", &FileSourceConfig::csv, "How to read CSV files.");
  b.section("docker", &FileSourceConfig::docker, "Selects and describes the containers whose logs `paths` matches.");
  b.optional("plan_file", &FileSourceConfig::plan_file, "", "Set by `sluice copy`: a file with the layout and the columns of its input.");
  b.path("plan_file");
  b.optional("list_file", &FileSourceConfig::list_file, "", "Set by `sluice copy`: a file that lists which of the matching files to read.");
  b.path("list_file");
  b.normalize([](FileSourceConfig& config) { config.list = readers::InputList::load(config.list_file); });
}

void FileSourceConfig::validate() const {
  for (std::size_t i = 0; i < paths.size(); ++i) {
    const std::string pointer = fmt::format("/paths/{}", i);
    if (!paths[i].starts_with('/')) {
      throw ConfigError(pointer, fmt::format("\"{}\" is not an absolute path", paths[i]), "Relative paths work only in a connector file.");
    }
    validate_patterns(pointer, {paths[i]}, {});
  }
  for (std::size_t i = 0; i < exclude.size(); ++i) validate_patterns(fmt::format("/exclude/{}", i), {}, {exclude[i]});
  (void)tail_options(*this);
  // No single reader would see a container come and go.
  if (split_by_folder && docker.is_enabled()) {
    throw ConfigError("/split_by_folder", "split_by_folder cannot be combined with the docker settings", "Remove `split_by_folder`.");
  }
  // A split without a state may be a directory that was created while the daemon was stopped. Its lines must not be skipped.
  if (split_by_folder && start_from == StartFrom::kLatest) {
    throw ConfigError("/start_from", "start_from = \"latest\" cannot be combined with split_by_folder",
                      "Run once with start_from alone, then replace it with split_by_folder. The positions carry over.");
  }
}

FileSource::FileSource(Config config, Context& context)
    : config_(std::move(config)),
      options_(file_set_options(config_, context)),
      context_(context),
      all_(options_.paths, options_.exclude, options_.tail.scan, context),
      watch_(context),
      on_cancel_(context.stop(), [this] { watch_.interrupt(); }) {}

std::string FileSource::migrate_state(std::uint32_t from_version, std::string_view state) {
  return encode_state(read_state(state, from_version));
}

std::string FileSource::act_detached(const Config& config, Context& context, const ActionRequest& request) {
  return survey_files(file_set_options(config, context), request.arguments, context.stop());
}

// The readers show their own conditions, so the report is empty.
std::string FileSource::act(const ActionRequest& /*request*/) {
  for (FileReader* const reader : readers_) reader->look_if_paused();
  return ResourceReport().json();
}

void FileSource::open(std::optional<std::string_view> state) {
  options_.tail.scan = readers::with_plan(tail_options(config_).scan, config_.plan_file);
  context_.set_finished(false);
  if (state) before_ = read_state(*state);
  // `sluice doctor` opens the connector without starting a reader.
  const Listing listing = PathPatterns(options_.paths, options_.exclude, options_.tail.scan).list();
  Conditions conditions;
  conditions.add_problems(listing);
  conditions.add_unmatched(listing);
  // A one-off job ends before anyone sees its status.
  for (const Condition& condition : conditions.list()) {
    if (condition.code == "file.upload") context_.log(LogLevel::kInfo, condition.text);
  }
  conditions.add_unread_containers(listing, options_.docker);
  for (const auto& [id, file] : listing.files) {
    options_.tail.partition_types->observe(readers::stable_path(config_.list.get(), file.path));
    if (::faccessat(AT_FDCWD, file.path.c_str(), R_OK, AT_EACCESS) == 0 || errno == ENOENT) continue;
    conditions.add_unreadable(file.path, fmt::format("cannot open {}: {}", file.path, std::generic_category().message(errno)));
  }
  watch_.show(config_.split_by_folder ? kAllPatterns : kWhole, {.conditions = conditions.list()});
}

FileSource::Folders FileSource::find_folders() {
  Folders folders;
  for (const std::string& folder : all_.with_files()) folders.emplace(split_name(folder), folder);
  // One that is empty for a while has not ended, nor one that cannot be looked at or whose deleted files are still read.
  const Listing& listing = all_.listing();
  for (const auto& [name, folder] : folders_) {
    if (listing.directories.contains(folder) || !listing.proves_absence_of(folder) || watch_.follows(folder)) folders.emplace(name, folder);
  }
  Conditions conditions;
  conditions.add_problems(listing);
  conditions.add_unmatched(listing);
  if (folders.size() > SLUICE_SPLITS_MAX) {
    const auto first_unread = std::next(folders.begin(), SLUICE_SPLITS_MAX);
    conditions.add({"file.too_many_files", "", Severity::kError,
                    fmt::format("{} folders have files to read, but split_by_folder supports {}; {} and later ones are not read",
                                folders.size(), SLUICE_SPLITS_MAX, first_unread->second),
                    "Divide `paths` between several connectors."});
    folders.erase(first_unread, folders.end());
  }
  watch_.show(kAllPatterns, {.conditions = conditions.list()});
  return folders;
}

std::vector<std::string> FileSource::splits() {
  if (!config_.split_by_folder) return {kWhole};
  folders_ = find_folders();
  std::vector<std::string> names;
  for (const auto& [name, folder] : folders_) names.push_back(name);
  return names;
}

std::unique_ptr<SplitReader> FileSource::read_split(const Split& split) {
  FileSetOptions options = options_;
  options.start_at_end = config_.start_from == StartFrom::kLatest && !split.state;
  options.max_open_files = config_.max_files;
  std::string folder;
  if (config_.split_by_folder) {
    folder = folders_.find(split.name)->second;
    options.paths = patterns_within(folder, config_.paths);
    options.all = &all_;
  }
  // A folder that was never read by itself goes on where all files together were.
  return std::make_unique<FileReader>(std::move(folder), std::move(options), split.state ? read_state(*split.state) : before_, context_,
                                      watch_, blocks_, readers_);
}

void FileSource::idle(std::uint64_t wait_until_ns) {
  const std::uint64_t now_ns = context_.monotonic_ns();
  if (config_.split_by_folder && now_ns >= next_look_ns_) {
    next_look_ns_ = now_ns + kFolderIntervalNs;
    if (find_folders() != folders_) context_.splits_changed();
  }
  if (wait_until_ns <= now_ns) return;
  watch_.wait(std::min(wait_until_ns - now_ns, kFolderIntervalNs));
  // Something has happened: the host would wait for the rest of the time.
  if (context_.monotonic_ns() < wait_until_ns) context_.wake();
}

}  // namespace sluice::file_source
