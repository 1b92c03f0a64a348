// SPDX-License-Identifier: Apache-2.0
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <iterator>
#include <mutex>
#include <set>
#include <system_error>

#include <sluice/os/file_descriptor.hpp>

#include "key_template.hpp"
#include "object_store.hpp"

namespace sluice::s3 {
namespace {

using std::filesystem::path;

constexpr std::size_t kWriteSliceBytes = 8 << 20;
constexpr std::size_t kSyncedDirectoriesMax = 10'000;
constexpr std::size_t kConcurrentWrites = 4;  // the file system can commit their syncs together

[[noreturn]] void throw_file_error(std::string_view action, const path& file) {
  const std::string reason = std::generic_category().message(errno);
  throw ConnectorError("s3.local_io", fmt::format("cannot {} {}: {}", action, file.string(), reason),
                       {.hint = "check the permissions and the free space of `directory`"});
}

void sync_directory(const path& directory) {
  const FileDescriptor handle(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!handle || ::fsync(handle.get()) != 0) throw_file_error("sync", directory);
}

// During a failover, two nodes may write the same temporary file in a shared directory. The lock keeps their bytes apart.
FileDescriptor create_locked(const path& temporary) {
  FileDescriptor file(::open(temporary.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0666));
  if (!file) throw_file_error("create", temporary);
  if (::flock(file.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) throw_file_error("lock", temporary);
  // The previous holder may have renamed the file into place since it was opened.
  struct stat opened{};
  struct stat named{};
  errno = EWOULDBLOCK;
  if (::fstat(file.get(), &opened) != 0 || ::stat(temporary.c_str(), &named) != 0 || opened.st_ino != named.st_ino)
    throw_file_error("lock", temporary);
  if (::ftruncate(file.get(), 0) != 0) throw_file_error("truncate", temporary);
  return file;
}

// A file is written and synced beside the connector's state, where readers do not look, and then renamed.
class DirectoryStore final : public ObjectStore {
 public:
  DirectoryStore(const SinkSettings& settings, Context& context)
      : context_(context),
        root_(std::filesystem::absolute(settings.directory)),
        scratch_(root_ / settings.state_directory() / key_segment(context.connector_key())) {}

  void open() override {
    create_directory(scratch_);
    if (::access(scratch_.c_str(), W_OK) != 0) throw_file_error("write to", scratch_);
  }

  void check_directory(const std::string& directory) override {
    struct stat status{};
    if (::stat((root_ / directory).c_str(), &status) == 0 || errno != ENOTDIR) return;
    throw TransientError("s3.local_io", "a file has the name of the record's directory " + directory, {.hint = "move the file away"});
  }

  std::optional<std::string> get(const std::string& key) override {
    const FileDescriptor file(::open((root_ / key).c_str(), O_RDONLY | O_CLOEXEC));
    if (!file && errno == ENOENT) return std::nullopt;
    std::string text;
    std::array<char, 16384> block{};
    while (file) {
      const ssize_t size = ::read(file.get(), block.data(), block.size());
      if (size == 0) return text;
      if (size < 0 && errno != EINTR) break;
      if (size > 0) text.append(block.data(), size);
    }
    throw_file_error("read", root_ / key);
  }

  void put(const std::string& key, std::string_view body) override {
    // Workers share the object of a topic's column types, and with it the temporary file.
    static std::array<std::mutex, 64> by_key;
    const std::lock_guard lock(by_key[std::hash<std::string>()(key) % by_key.size()]);
    replace(root_ / (key + ".tmp"), root_ / key, body);
  }

  bool exists(const std::string& key) override {
    const path file = root_ / key;
    if (::access(file.c_str(), F_OK) != 0) {
      if (errno != ENOENT && errno != ENOTDIR) throw_file_error("look for", file);
      return false;
    }
    sync_directory(file.parent_path());  // the process that renamed it may have died before that
    return true;
  }

  std::optional<std::uint64_t> size_of(const std::string& key) override {
    if (!exists(key)) return std::nullopt;
    struct stat status{};
    if (::stat((root_ / key).c_str(), &status) != 0) throw_file_error("look for", root_ / key);
    return status.st_size;
  }

  Upload create_upload(const std::string& key) override { return {key, aws::sha256_hex(key)}; }
  void complete_upload(const Upload& upload, std::string_view body) override { replace(temporary(upload), root_ / upload.key, body); }
  std::optional<DraftFile> create_draft() override { return DraftFile::create(scratch_); }
  void complete_draft(const Upload& upload, DraftFile& draft) override {
    const path target = root_ / upload.key;
    {
      const std::lock_guard lock(synced_mutex_);
      create_directory(target.parent_path());
    }
    if (!draft.link(target)) throw_file_error("create", target);
    sync_directory(target.parent_path());
  }
  void abort_upload(const Upload& upload) override {
    if (::unlink(temporary(upload).c_str()) != 0 && errno != ENOENT) throw_file_error("remove", temporary(upload));
  }
  [[nodiscard]] std::size_t concurrent_uploads() const override { return kConcurrentWrites; }

  std::vector<std::string> list_table(const std::string& directory) override {
    std::vector<std::string> keys;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(root_ / directory, error), end; !error && entry != end; entry.increment(error)) {
      const std::string name = entry->path().filename();
      std::error_code vanished;
      if (!entry->is_directory(vanished)) {
        keys.push_back(directory + name);
      } else if (name.find('=') != std::string::npos) {
        std::ranges::move(list_table(directory + name + '/'), std::back_inserter(keys));
      }
    }
    errno = error.value();
    if (error && errno != ENOENT) throw_file_error("list", root_ / directory);
    return keys;
  }

  void remove(const std::string& key) override {
    context_.throw_if_cancelled();
    const path file = root_ / key;
    if (::unlink(file.c_str()) != 0 && errno != ENOENT) throw_file_error("remove", file);
    if (::access(file.parent_path().c_str(), F_OK) == 0) sync_directory(file.parent_path());
  }

  std::optional<std::string> read(const std::string& key) override { return get(key); }

  void move(const std::string& from, const std::string& to) override {
    context_.throw_if_cancelled();
    const path source = root_ / from;
    const path target = root_ / to;
    {
      const std::lock_guard lock(synced_mutex_);
      create_directory(target.parent_path());
    }
    if (::rename(source.c_str(), target.c_str()) != 0) throw_file_error("rename a file to", target);
    sync_directory(target.parent_path());
    sync_directory(source.parent_path());
  }

 private:
  [[nodiscard]] path temporary(const Upload& upload) const { return scratch_ / (aws::sha256_hex(upload.key) + ".tmp"); }

  // Inside the root, it also syncs the entry of a directory that exists, which its creator may not have done yet.
  void create_directory(const path& directory) {
    const bool found = ::access(directory.c_str(), F_OK) == 0;
    if (found && (directory.native().size() <= root_.native().size() || synced_.contains(directory.native()))) return;
    create_directory(directory.parent_path());
    if (::mkdir(directory.c_str(), 0777) != 0 && errno != EEXIST) throw_file_error("create", directory);
    sync_directory(directory.parent_path());
    if (synced_.size() == kSyncedDirectoriesMax) synced_.clear();
    synced_.insert(directory.native());
  }

  void replace(const path& temporary, const path& target, std::string_view body) {
    {
      const std::lock_guard lock(synced_mutex_);
      create_directory(scratch_);
      create_directory(target.parent_path());
    }
    const FileDescriptor file = create_locked(temporary);
    while (!body.empty()) {
      context_.throw_if_cancelled();
      const ssize_t size = ::write(file.get(), body.data(), std::min(body.size(), kWriteSliceBytes));
      if (size < 0 && errno != EINTR) throw_file_error("write", temporary);
      if (size > 0) body.remove_prefix(size);
    }
    if (::fsync(file.get()) != 0) throw_file_error("sync", temporary);
    if (::rename(temporary.c_str(), target.c_str()) != 0) throw_file_error("rename a file to", target);
    sync_directory(target.parent_path());
  }

  Context& context_;
  path root_;
  path scratch_;
  std::mutex synced_mutex_;
  std::set<std::string> synced_;
};

}  // namespace

std::unique_ptr<ObjectStore> make_directory_store(const SinkSettings& settings, Context& context) {
  return std::make_unique<DirectoryStore>(settings, context);
}

}  // namespace sluice::s3
