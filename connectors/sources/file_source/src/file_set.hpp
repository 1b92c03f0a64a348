// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <sluice/context.hpp>

#include "all_folders.hpp"
#include "conditions.hpp"
#include "open_files.hpp"
#include "path_patterns.hpp"
#include "rotation/copy_detector.hpp"
#include "rotation/position_history.hpp"
#include "rotation/watermarks.hpp"
#include "tracked_file.hpp"

namespace sluice::file_source {

struct FileSetOptions {
  std::vector<std::string> paths = {};
  std::vector<std::string> exclude = {};
  TailOptions tail = {};
  std::size_t max_open_files = 1;
  readers::Compression compression = readers::Compression::kNone;
  bool start_at_end = false;         // applies to the files of the first scan
  std::int64_t ignore_older_ns = 0;  // 0 = no limit
  bool include_metadata = true;
  bool include_timestamp = false;
  DockerConfig docker = {};
  AllFolders* all = nullptr;  // if `paths` are of one folder, and others are read by others
};

// Decides which files are tailed, and from which position. A file is identified by device, inode and fingerprint, and is followed through
// renames and deletion until it is finished. Worker only.
class FileSet {
 public:
  using Files = std::map<FileId, TrackedFilePtr>;

  struct Rescan {
    bool must_save = false;   // a position changed in a way that a restart could not work out again
    bool incomplete = false;  // a file changed during the scan, so another scan should follow
  };

  enum class Occasion : std::uint8_t {
    kOnTime,
    kLate,    // the source was not polled for a while
    kPaused,  // and no read follows this scan
  };

  FileSet(FileSetOptions options, const SourceState& state, const Context& context);

  // Adds and removes files. No batch may be in flight, because the position of a removed file cannot be rewound.
  [[nodiscard]] Rescan rescan(const Now& now, Occasion occasion);
  // Reports the loss of a file that no scan has seen, if it was a generation of a followed log.
  void report_missed(const std::string& path);
  // Takes a deleted directory or log of a container, and reports the loss if no scan has opened that log.
  void report_deleted_container(const std::string& path);
  // Reports the deleted files that were opened during a pause and are still unread. Call it before closing them.
  void report_abandoned();

  [[nodiscard]] const Files& files() const { return files_; }
  // All files, if a plan says in which order to read them, and otherwise none.
  [[nodiscard]] const std::vector<TrackedFilePtr>& planned_order() const { return planned_order_; }
  [[nodiscard]] OpenFiles& open_files() { return open_; }
  [[nodiscard]] readers::CsvColumns& csv_columns() { return csv_columns_; }
  [[nodiscard]] const FileSetOptions& options() const { return options_; }
  [[nodiscard]] SourceState state() const;
  // As of the last rescan.
  [[nodiscard]] const std::set<std::string>& directories() const { return directories_; }
  [[nodiscard]] const Conditions& conditions() const { return scan_.conditions; }

 private:
  // A matching file that is not read until it changes.
  struct Skipped {
    std::string path;
    FileStatus status;
    std::optional<Condition> condition;
  };
  // The working data of one rescan.
  struct Scan {
    Now now = {};
    Listing listing = {};
    Conditions conditions = {};
    std::vector<TrackedFilePtr> added = {};
    std::map<std::string, TrackedFilePtr> vacated_paths = {};
    std::vector<TrackedFilePtr> vanished = {};  // removed with unread bytes
    std::size_t old_files = 0;
    bool all_seen = true;
    Rescan result = {};
  };
  struct Copy {
    FileStatus status;
    std::uint64_t original_size = 0;
  };
  struct Released {
    std::string path;
    std::uint64_t unread_bytes = 0;
    std::uint64_t serial = 0;
  };
  // Since the operator last acknowledged them.
  struct Losses {
    std::uint64_t files = 0;
    std::uint64_t bytes = 0;
    bool is_exact = true;
  };
  struct KnownContainer {
    std::optional<Container> container;  // nothing while its metadata is unreadable
    bool is_watched = false;             // inotify reports the deletion of its log
    bool is_settled = false;             // its log was opened, or reported as lost
    bool is_listed = true;               // by the last scan
  };
  // The evidence that lets admit() track a file. Each level includes the earlier ones.
  enum class Accept : std::uint8_t { kOwnPosition, kCopy, kAny };

  // True if the name is that of a gzip or zstd file, and that compression is not read.
  [[nodiscard]] bool is_closed_archive(std::string_view path) const;
  [[nodiscard]] Rescan scan(const Now& now, Occasion occasion);
  // Closes the deleted files in held_ whose volume is short of space.
  [[nodiscard]] std::vector<Released> release_deleted_files();
  // `bytes` is nothing if the size is unknown.
  void report_loss(const std::string& path, std::optional<std::uint64_t> bytes);
  void report_loss(std::string text, std::optional<std::uint64_t> bytes, std::string hint);
  // Ends a scan, if there is a docker setting.
  void follow_containers();
  void report_containers_removed_while_stopped();
  [[nodiscard]] ContainerNames unfinished_containers() const;
  void leave_to_others();
  void update(const TrackedFilePtr& file);
  void remove(const TrackedFilePtr& file, bool missing);
  [[nodiscard]] std::vector<FoundFile> untracked_matches();
  [[nodiscard]] std::vector<FoundFile> unmatched_rotations(const std::set<std::uint32_t>& families) const;
  [[nodiscard]] std::map<std::uint32_t, std::int64_t> last_read_times() const;
  // Tracks the unmatched rotations that continue a position, and returns those to be read from their beginning.
  [[nodiscard]] std::vector<FoundFile> search_rotations();
  // True if the family's active file has a fingerprint, so that no rotation can go unnoticed.
  [[nodiscard]] bool is_anchored(std::uint32_t family) const;
  // Reports an archive with unread lines if its compression is not read.
  void examine_archive(FoundFile& file);
  void update_watermarks(bool all_seen);
  // Removes the files that need no further attempt from `found`.
  void admit_all(std::vector<FoundFile>& found, Accept accept);
  [[nodiscard]] bool admit(FoundFile& file, Accept accept, std::uint64_t new_serial);
  void skip(const FoundFile& file, std::optional<Condition> condition);
  [[nodiscard]] bool open_as_text(FoundFile& file);
  [[nodiscard]] bool copies_tracked_file(FoundFile& file, const Point& end);
  void skip_old_content(FoundFile& file, FilePosition& position);
  void track(FoundFile& file, FilePosition position);
  void order_generations();
  void order_by_plan();
  void collect_conditions();

  FileSetOptions options_;
  PathPatterns patterns_;
  const Context& context_;
  readers::CsvColumns csv_columns_;
  Files files_;
  std::vector<TrackedFilePtr> planned_order_;
  std::map<std::uint32_t, Files> families_;
  std::set<std::uint32_t> active_families_;  // those with a file that had no rotation suffix
  std::map<FileId, Skipped> skipped_;
  std::set<FileId> sink_outputs_;
  OpenFiles open_;
  PositionHistory history_;
  CopyDetector copies_;
  Watermarks watermarks_;
  std::set<std::uint32_t> watched_families_;  // searched by the next scan even without a sign of rotation
  std::uint64_t next_serial_;
  std::set<std::string> directories_;
  int searches_due_ = 0;
  std::map<FileId, std::optional<Copy>> held_;  // the files that were found during a pause, each with its latest readable copy
  std::map<FileId, std::pair<FileStatus, std::uint64_t>> inherited_serials_;  // by the copy of a released file
  std::set<std::uint32_t> unordered_families_;        // have gained or lost an unread file since order_generations()
  std::map<std::string, KnownContainer> containers_;  // by directory
  ContainerNames expected_containers_;                // from the stored state, until a complete listing has been compared with them
  ContainerNames unfinished_containers_;              // at the last scan
  Losses losses_;
  Scan scan_;
};

// file_sink replaces this file at every flush.
[[nodiscard]] bool is_sink_position(const std::string& path, std::string_view head);

}  // namespace sluice::file_source
