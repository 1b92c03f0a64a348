// SPDX-License-Identifier: Apache-2.0
#include "shared_watch.hpp"

#include <optional>
#include <utility>

namespace sluice::file_source {
namespace {

// A one-off job cannot wait for a skipped file to be repaired, and has no use for inotify.
Condition for_one_off_job(Condition condition) {
  const bool is_unread =
      condition.code == "file.compressed" || condition.code == "file.bad_gzip" || condition.code == "file.unread_archive";
  if (is_unread && condition.severity == Severity::kWarning) condition.severity = Severity::kError;
  if (condition.code == "file.polling") condition.severity = Severity::kInfo;
  return condition;
}

}  // namespace

SharedWatch::SharedWatch(Context& context)
    : context_(context),
      open_files_(context.gauge("open_files", "Files that are open for reading")),
      problems_(context.gauge("file_problems", "Files and directories that cannot be read")) {}

void SharedWatch::show(const std::string& folder, Sight sight) {
  Sight& shown = readers_[folder];
  // The scan may have opened any file that was created so far. The events that are taken here cannot end a wait.
  if (const std::uint64_t before = changes_; changes() != before) skip_next_wait();
  for (const std::string& directory : shown.directories) watch_.forget_events(directory);
  // What is gone first: two names of one directory have one watch.
  for (const std::string& directory : shown.directories) {
    if (!sight.directories.contains(directory)) unwatch(directory);
  }
  for (const std::string& directory : sight.directories) watch(directory);
  open_files_shown_ = open_files_shown_ - shown.open_files + sight.open_files;
  problems_shown_ = problems_shown_ - shown.problems + sight.problems;
  publish(shown.conditions, sight.conditions);
  shown = std::move(sight);
  open_files_.set(static_cast<double>(open_files_shown_));
  problems_.set(static_cast<double>(problems_shown_ + refused_.size()));
}

void SharedWatch::publish(const std::vector<Condition>& before, const std::vector<Condition>& now) {
  for (const Condition& condition : now) {
    const bool is_new = reporters_[{condition.code, condition.subject}]++ == 0;
    if (is_new && condition.severity != Severity::kInfo) context_.log(LogLevel::kWarn, condition.text + ". " + condition.hint);
    context_.set_condition(context_.is_one_off() ? for_one_off_job(condition) : condition);
  }
  for (const Condition& condition : before) {
    if (--reporters_[{condition.code, condition.subject}] > 0) continue;
    reporters_.erase({condition.code, condition.subject});
    context_.clear_condition(condition.code, condition.subject);
  }
}

void SharedWatch::forget(const std::string& folder) {
  show(folder, {});
  readers_.erase(folder);
  unfinished_.erase(folder);
}

void SharedWatch::set_finished(const std::string& folder, bool finished) {
  if (finished) {
    unfinished_.erase(folder);
  } else {
    unfinished_.insert(folder);
  }
  if (std::exchange(finished_, unfinished_.empty()) == unfinished_.empty()) return;
  context_.set_finished(finished_);
  skip_next_wait();
}

bool SharedWatch::follows(const std::string& folder) const {
  const auto reader = readers_.find(folder);
  return reader != readers_.end() && reader->second.open_files > 0;
}

std::uint64_t SharedWatch::changes() {
  if (watch_.take_events()) ++changes_;
  return changes_;
}

std::vector<std::string> SharedWatch::missed_files(const std::string& folder) {
  if (const std::uint64_t before = changes_; changes() != before) skip_next_wait();
  std::vector<std::string> paths;
  for (const std::string& directory : readers_[folder].directories) {
    for (std::string& path : watch_.missed_files(directory)) paths.push_back(std::move(path));
  }
  return paths;
}

void SharedWatch::watch(const std::string& directory) {
  const std::optional<std::string> refusal = watch_.watch(directory);
  if (!refusal) {
    if (refused_.erase(directory) > 0 && refused_.empty()) context_.clear_condition("file.polling", "");
  } else if (refused_.insert(directory).second && refused_.size() == 1) {
    const Condition condition{
        "file.polling", "", Severity::kWarning, *refusal + "; polling once a second instead",
        "For lower latency, raise fs.inotify.max_user_instances or fs.inotify.max_user_watches, then restart the connector."};
    context_.log(LogLevel::kWarn, condition.text + ". " + condition.hint);
    context_.set_condition(context_.is_one_off() ? for_one_off_job(condition) : condition);
  }
}

void SharedWatch::unwatch(const std::string& directory) {
  watch_.unwatch(directory);
  if (refused_.erase(directory) > 0 && refused_.empty()) context_.clear_condition("file.polling", "");
}

}  // namespace sluice::file_source
