// SPDX-License-Identifier: Apache-2.0
#include "core/storage/storage.hpp"

#include <fmt/format.h>

#include "core/base/mutation.hpp"

namespace sluice::storage {
namespace {

Result<FilePtr> stage(Storage& storage, const std::string& path, Bytes contents) {
  SLUICE_TRY(FilePtr file, storage.open(path, OpenMode::kReplace));
  SLUICE_CHECK(file->write(0, contents));
  if (!SLUICE_MUTATED(kReplacedBeforeSync)) SLUICE_CHECK(file->sync());
  return file;
}

}  // namespace

bool is_absent(const Error& error) {
  return error.is(sluice::Errc::kNotFound) || SLUICE_MUTATED(kAnyErrorIsAbsence);
}

Result<LockPtr> Storage::lock(const std::string&) {
  return std::make_unique<Lock>();
}

Result<Space> Storage::space(const std::string&) {
  return Space{};
}

Result<void> Storage::take_room(const std::string& path, std::uint64_t bytes) {
  SLUICE_TRY(const FilePtr file, open(path, OpenMode::kReplace));
  return file->truncate(bytes);
}

Result<ByteVector> read_file(Storage& storage, const std::string& path, std::uint64_t bytes_max) {
  SLUICE_TRY(const FilePtr file, storage.open(path, OpenMode::kRead));
  SLUICE_TRY(const std::uint64_t size, file->size());
  if (size > bytes_max) return fail(sluice::Errc::kLimit, fmt::format("{} has {} bytes; the limit is {}", path, size, bytes_max));
  ByteVector bytes(narrow<std::size_t>(size));
  SLUICE_TRY(const std::size_t got, file->read(0, bytes));
  bytes.resize(got);
  return bytes;
}

Result<void> final_outcome(Result<void> sync) {
  if (sync || !sync.error().is(sluice::Errc::kNoSpace)) return sync;
  Error error(sluice::Errc::kIo, sync.error().message());
  for (const auto& [key, value] : sync.error().context()) error.with(key, value);
  return fail(std::move(error));
}

Error remove_staged(Storage& storage, const std::string& staging, Error cause) {
  const auto removed = storage.remove(staging);
  if (!removed && !is_absent(removed.error())) cause.with("left behind", staging);
  return cause;
}

Result<FilePtr> replace_and_open(Storage& storage, const std::string& directory, const std::string& name, Bytes contents) {
  const std::string path = fmt::format("{}/{}", directory, name);
  const std::string staging = path + kStagingSuffix;
  auto staged = stage(storage, staging, contents);
  const Result<void> placed = staged ? storage.rename(staging, path) : fail(staged.error());
  if (!placed) return fail(remove_staged(storage, staging, placed.error()));
  if (!SLUICE_MUTATED(kReplacedNameUnsynced)) SLUICE_CHECK(final_outcome(storage.sync_directory(directory)));
  return staged;
}

Result<void> replace_file(Storage& storage, const std::string& directory, const std::string& name, Bytes contents) {
  SLUICE_CHECK(replace_and_open(storage, directory, name, contents));
  return {};
}

}  // namespace sluice::storage
