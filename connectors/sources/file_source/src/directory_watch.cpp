// SPDX-License-Identifier: Apache-2.0
#include "directory_watch.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "docker.hpp"

namespace sluice::file_source {
namespace {

constexpr std::uint32_t kNameEvents = IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO | IN_DELETE_SELF | IN_MOVE_SELF;
constexpr std::uint32_t kLostEvents = IN_Q_OVERFLOW | IN_IGNORED | IN_UNMOUNT;

}  // namespace

DirectoryWatch::DirectoryWatch() : events_(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC)) {
  if (!events_) start_error_ = errno;
  interrupted_ = FileHandle(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
  if (!interrupted_) throw_errno(errno, "cannot create an eventfd");
}

std::optional<std::string> DirectoryWatch::watch(const std::string& directory) {
  if (!events_) return std::string("cannot start inotify: ") + std::strerror(start_error_);
  const int id = ::inotify_add_watch(events_.get(), directory.c_str(), kNameEvents | IN_MODIFY | IN_ONLYDIR);
  if (id < 0 && errno == ENOENT) return std::nullopt;
  if (id < 0) return "cannot watch " + directory + ": " + (errno == ENOSPC ? "no inotify watch is left" : std::strerror(errno));
  watches_[directory] = id;
  return std::nullopt;
}

void DirectoryWatch::unwatch(const std::string& directory) {
  const auto watch = watches_.find(directory);
  if (watch == watches_.end()) return;
  ::inotify_rm_watch(events_.get(), watch->second);
  missed_.erase(watch->second);
  watches_.erase(watch);
}

std::vector<std::string> DirectoryWatch::missed_files(const std::string& directory) const {
  std::vector<std::string> paths;
  const auto watch = watches_.find(directory);
  const auto missed = watch == watches_.end() ? missed_.end() : missed_.find(watch->second);
  if (missed == missed_.end()) return paths;
  for (const std::string& name : missed->second.names()) paths.push_back(real_path(directory) + '/' + name);
  return paths;
}

void DirectoryWatch::forget_events(const std::string& directory) {
  if (const auto watch = watches_.find(directory); watch != watches_.end()) missed_.erase(watch->second);
}

void DirectoryWatch::note_deletion(int id, const std::string& name) {
  if (!is_container_directory(name) && !is_container_log(name)) return;
  const auto watch = std::ranges::find_if(watches_, [id](const auto& entry) { return entry.second == id; });
  if (watch != watches_.end()) deleted_containers_.push_back(watch->first + '/' + name);
}

bool DirectoryWatch::take_events() {
  bool names_changed = false;
  alignas(inotify_event) std::array<char, 16 * 1024> buffer;
  while (true) {
    const ssize_t got = ::read(events_.get(), buffer.data(), buffer.size());
    if (got < 0 && errno == EINTR) continue;
    if (got <= 0) return names_changed;
    for (std::size_t at = 0; at < static_cast<std::size_t>(got);) {
      inotify_event event{};
      std::memcpy(&event, buffer.data() + at, sizeof(event));
      names_changed = names_changed || (event.mask & (kNameEvents | kLostEvents)) != 0;
      if ((event.mask & IN_DELETE) != 0) note_deletion(event.wd, buffer.data() + at + sizeof(event));
      if ((event.mask & IN_Q_OVERFLOW) != 0) {
        for (auto& [id, missed] : missed_) missed.on_event(event.mask, 0, "");
      } else if ((event.mask & IN_IGNORED) != 0) {
        missed_.erase(event.wd);
      } else if (event.len > 0 && ((event.mask & IN_CREATE) != 0 || missed_.contains(event.wd))) {
        missed_[event.wd].on_event(event.mask, event.cookie, buffer.data() + at + sizeof(event));
      }
      at += sizeof(event) + event.len;
    }
  }
}

void DirectoryWatch::wait(std::uint64_t timeout_ns) const {
  std::array<pollfd, 2> fds{{{events_.get(), POLLIN, 0}, {interrupted_.get(), POLLIN, 0}}};
  const timespec timeout{.tv_sec = static_cast<time_t>(timeout_ns / 1'000'000'000),
                         .tv_nsec = static_cast<long>(timeout_ns % 1'000'000'000)};
  // Any return, also by a signal, only makes the caller look.
  (void)::ppoll(fds.data(), fds.size(), &timeout, nullptr);
}

void DirectoryWatch::interrupt() const {
  const std::uint64_t one = 1;
  // It fails only if it is set already.
  (void)!::write(interrupted_.get(), &one, sizeof(one));
}

}  // namespace sluice::file_source
