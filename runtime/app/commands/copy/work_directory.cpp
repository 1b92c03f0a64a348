// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/work_directory.hpp"

#include <array>
#include <cerrno>
#include <chrono>
#include <random>
#include <system_error>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/base/checksum.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/files.hpp"
#include "runtime/config/user_state.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace {

constexpr const char* kAttemptFile = "attempt.json";

}  // namespace

std::string random_copy_name(std::string_view prefix) {
  std::random_device random;
  return fmt::format("{}{:08x}{:08x}", prefix, random(), random());
}

Result<std::unique_ptr<WorkDirectory>> WorkDirectory::open(const std::string& key, const config::Environment& environment) {
  SLUICE_TRY(const fs::path state, config::user_state_directory(environment));
  const fs::path path = state / "sluice/copy" / key;
  std::error_code error;
  fs::create_directories(path.parent_path(), error);
  // A copy that ends removes the directory, possibly between these calls.
  while (true) {
    if (error || (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST)) {
      return fail(errno_error(error ? error.value() : errno, fmt::format("cannot create the work directory {}", path.string()))
                      .with("hint", "set XDG_STATE_HOME to a writable directory"));
    }
    const int lock = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (lock < 0 && errno == ENOENT) continue;
    if (lock < 0) return fail(errno_error(errno, fmt::format("cannot open the work directory {}", path.string())));
    auto directory = std::make_unique<WorkDirectory>(path, lock);
    if (flock(lock, LOCK_EX | LOCK_NB) != 0) {
      if (errno == EWOULDBLOCK) return fail(CopyErrc::kRunning, fmt::format("the same copy is already running in {}", path.string()));
      return fail(errno_error(errno, fmt::format("cannot lock the work directory {}", path.string())));
    }
    struct stat locked{};
    struct stat named{};
    if (fstat(lock, &locked) != 0 || stat(path.c_str(), &named) != 0 || locked.st_ino != named.st_ino) continue;
    if (locked.st_uid != geteuid())
      return fail(Errc::kInvalidArgument,
                  fmt::format("{} belongs to another user; set XDG_STATE_HOME to your own directory", path.string()));
    return directory;
  }
}

WorkDirectory::~WorkDirectory() {
  close(lock_);
}

std::string WorkDirectory::slot_name() const {
  std::array<char, 256> host{};
  gethostname(host.data(), host.size() - 1);
  return fmt::format("sluice_{:016x}", xxh3_64(as_bytes(host.data() + path_.string())));
}

Result<std::optional<CopyAttempt>> WorkDirectory::attempt() const {
  const fs::path file = path_ / kAttemptFile;
  std::error_code error;
  if (!fs::exists(file, error) && !error) return std::nullopt;
  SLUICE_TRY(const std::string text, files::read(file));
  boost::system::error_code invalid;
  const boost::json::value stored = boost::json::parse(text, invalid);
  if (invalid || !value_field(stored, "run").is_string())
    return fail(Errc::kDecode, fmt::format("{} is corrupt; delete its directory to start the copy again", file.string()));
  const boost::json::value& options = value_field(stored, "options");
  return CopyAttempt{.run = text_field(stored, "run"),
                     .slot = text_field(stored, "slot"),
                     .began = text_field(stored, "began"),
                     .input = text_field(stored, "input"),
                     .replaces = value_field(stored, "replaces") == true,
                     .appends = value_field(stored, "appends") == true,
                     .is_loop = value_field(stored, "is_loop") == true,
                     .starts_over = value_field(stored, "starts_over") == true,
                     .relies_on_edition = value_field(stored, "relies_on_edition") == true,
                     .edition = static_cast<std::int64_t>(number_or_zero(stored, "edition")),
                     .options = options.is_string() ? std::string(options.get_string()) : "",
                     .plan = value_field(stored, "plan"),
                     .load = parsed_as<std::optional<StagedLoad>>(value_field(stored, "load")),
                     .move = value_field(stored, "move")};
}

bool WorkDirectory::has_neighbour_attempt(const std::string& key) const {
  std::error_code ignored;
  return fs::exists(path_.parent_path() / key / kAttemptFile, ignored);
}

Result<void> WorkDirectory::store(const CopyAttempt& attempt) const {
  const boost::json::object stored{{"run", attempt.run},
                                   {"slot", attempt.slot},
                                   {"began", attempt.began},
                                   {"input", attempt.input},
                                   {"replaces", attempt.replaces},
                                   {"appends", attempt.appends},
                                   {"options", attempt.options},
                                   {"plan", attempt.plan},
                                   {"load", as_json(attempt.load)},
                                   {"move", attempt.move},
                                   {"edition", attempt.edition},
                                   {"relies_on_edition", attempt.relies_on_edition},
                                   {"is_loop", attempt.is_loop},
                                   {"starts_over", attempt.starts_over}};
  return files::write_atomically(path_ / kAttemptFile, boost::json::serialize(stored) + "\n", 0600);
}

Result<void> WorkDirectory::discard_attempt() const {
  for (const char* name : {kAttemptFile, "data"}) {
    std::error_code error;
    fs::remove_all(path_ / name, error);
    if (!error && fsync(lock_) != 0) error.assign(errno, std::generic_category());
    if (error) return fail(errno_error(error.value(), fmt::format("cannot delete {}", (path_ / name).string())));
  }
  return {};
}

void WorkDirectory::remove_if_unused() const {
  std::error_code error;
  if (is_removed_ || fs::exists(path_ / kAttemptFile, error) || error) return;
  fs::remove_all(path_, error);
  is_removed_ = true;
}

void WorkDirectory::remove_neighbour(const std::string& key, const std::string& run) const {
  const fs::path path = path_.parent_path() / key;
  const int lock = key.empty() ? -1 : ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (lock < 0) return;
  const WorkDirectory other(path, lock);
  if (flock(lock, LOCK_EX | LOCK_NB) != 0) return;
  const std::optional<CopyAttempt> found = other.attempt().value_or(std::nullopt);
  if (!found || (found->run == run && other.discard_attempt())) other.remove_if_unused();
}

std::vector<std::string> WorkDirectory::remove_abandoned(const std::function<bool(const CopyAttempt&)>& is_superseded) const {
  std::vector<std::string> runs;
  std::error_code error;
  for (fs::directory_iterator it(path_.parent_path(), error), end; !error && it != end; it.increment(error)) {
    const int lock = it->path() == path_ ? -1 : ::open(it->path().c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (lock < 0) continue;
    const WorkDirectory other(it->path(), lock);
    std::error_code gone;
    const bool is_old = fs::last_write_time(other.path_, gone) < fs::file_time_type::clock::now() - std::chrono::weeks(1);
    const Result<std::optional<CopyAttempt>> stored = other.attempt();
    if (gone || !stored) continue;
    // Any other copy has written part of its rows, and needs its attempt to finish.
    const std::optional<CopyAttempt>& found = *stored;
    const bool is_abandoned = found ? found->load && (is_old || is_superseded(*found)) : is_old;
    if (!is_abandoned || flock(lock, LOCK_EX | LOCK_NB) != 0 || !other.discard_attempt()) continue;
    other.remove_if_unused();
    if (found) runs.push_back(found->run);
  }
  return runs;
}

}  // namespace sluice::app
