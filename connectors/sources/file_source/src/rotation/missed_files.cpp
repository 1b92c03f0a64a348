// SPDX-License-Identifier: Apache-2.0
#include "rotation/missed_files.hpp"

#include <sys/inotify.h>

#include <algorithm>
#include <utility>

#include "rotation/log_name.hpp"

namespace sluice::file_source {

void MissedFiles::on_event(std::uint32_t mask, std::uint32_t cookie, const std::string& name) {
  if ((mask & IN_Q_OVERFLOW) != 0) {
    files_.clear();
  } else if ((mask & IN_CREATE) != 0) {
    add(name);
  } else if ((mask & IN_DELETE) != 0) {
    remove(name);
  } else if ((mask & IN_MODIFY) != 0) {
    if (const auto file = files_.find(name); file != files_.end()) file->second.written = true;
  } else if ((mask & IN_MOVED_FROM) != 0) {
    if (auto file = files_.extract(name)) moving_[cookie] = std::move(file.mapped());
  } else if ((mask & IN_MOVED_TO) != 0) {
    remove(name);
    if (auto file = moving_.extract(cookie)) files_[name] = std::move(file.mapped());
  }
}

void MissedFiles::add(const std::string& name) {
  const LogName log_name = parse_log_name(name);
  if (!log_name.rotated) {
    files_[name] = {.first_name = name};
    return;
  }
  // A new file with a rotated name is a copy. It takes the place of its input: a compressor's, or that of logrotate's `renamecopy`.
  const std::string stem = name.substr(0, name.rfind('.'));
  const auto is_input = [&](const auto& file) {
    return (file.first == stem && log_name.copy_rank == 2) ||
           (file.first.ends_with(".tmp") && parse_log_name(file.first).family == log_name.family);
  };
  const auto input = std::ranges::find_if(files_, is_input);
  if (input == files_.end()) return;
  NewFile file = std::move(files_.extract(input).mapped());
  files_[name] = std::move(file);
}

void MissedFiles::remove(const std::string& name) {
  auto file = files_.extract(name);
  // Under any other name, it is more likely a temporary file or an editor's backup than a generation of a log.
  if (file && file.mapped().written && parse_log_name(name).numbered) missed_.push_back(std::move(file.mapped().first_name));
}

}  // namespace sluice::file_source
