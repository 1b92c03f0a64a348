// SPDX-License-Identifier: Apache-2.0
// Remembers each job file that has run, in DATA_DIR/jobs/NAME.json, and refuses an edit that would start the job over unnoticed.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "runtime/config/jobs/expansion.hpp"

namespace sluice::config {

class JobHistory {
 public:
  // A job with its own data directory passes its file's `directory`. It then also sees the records of its neighbours, because a new
  // name gives it a new data directory.
  JobHistory(std::filesystem::path data_dir, const std::filesystem::path& directory);

  struct Review {
    JobRecords updates{};        // to store once the job is accepted
    std::string earlier_name{};  // of the job that keeps running if this one is refused
  };
  // Compares a job with its last run. `names` are those of all current jobs.
  [[nodiscard]] Review review(const JobFile& job, const ExpandedJob& expanded, const std::set<std::string>& names,
                              std::vector<Finding>& findings) const;

 private:
  struct Record {
    std::filesystem::path path{};
    boost::json::object values{};
  };
  void read_records(const std::filesystem::path& data_dir);
  void review_other_names(const JobFile& job, const boost::json::object& now, const std::set<std::string>& names, Review& review,
                          std::vector<Finding>& findings) const;

  std::filesystem::path data_dir_;
  bool runs_alone_;
  std::map<std::string, Record> records_;  // by job name
};

// A job's record, as far as retiring the job needs it.
struct RecordedJob {
  struct End {
    std::string key{};
    std::string plugin{};
    bool holds_server_objects = false;
    std::string server_names{};  // of those objects, such as "slot sluice_shop"
  };
  std::string name{};
  std::string file{};  // without its directory
  std::filesystem::path data_dir{};
  std::vector<End> ends{};
  bool is_purged = false;  // see record_purge()
};
[[nodiscard]] std::optional<RecordedJob> recorded_job(const std::filesystem::path& data_dir, const std::string& job);
// Sorted by name.
[[nodiscard]] std::vector<RecordedJob> recorded_jobs(const std::filesystem::path& data_dir);
// Notes that the log has no position of this removed job. A new job file is then never taken for a renamed one.
[[nodiscard]] Result<void> record_purge(const RecordedJob& job);
[[nodiscard]] Result<void> erase_job_record(const RecordedJob& job);

// The file name under which the job last ran in this data directory, if it did.
[[nodiscard]] std::optional<std::string> recorded_job_file(const std::filesystem::path& data_dir, const std::string& job);
// Whether a job of this name last ran in this data directory with the same plugin at each end.
[[nodiscard]] bool ran_with_same_plugins(const std::filesystem::path& data_dir, const JobFile& job);

[[nodiscard]] Result<void> store_job_records(const JobRecords& records);

}  // namespace sluice::config
