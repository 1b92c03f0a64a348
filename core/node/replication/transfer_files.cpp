// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/transfer_files.hpp"

#include <optional>
#include <vector>

#include <fmt/format.h>

#include "core/log/errc.hpp"
#include "core/log/format/segment_page.hpp"

namespace sluice::node {
namespace {

constexpr std::uint64_t kTransferBytesMax = log::kCheckpointFileBytesMax + 4096;
constexpr const char* kKept = ".kept";
constexpr const char* kOffered = ".offered";

std::string name_for(Op op, const char* ending) {
  return fmt::format("{:020}{}", op.value(), ending);
}

Result<TransferFiles::Loaded> load_file(storage::Storage& storage, const std::string& directory, const std::string& name, Op op) {
  SLUICE_TRY(const ByteVector bytes, storage::read_file(storage, fmt::format("{}/{}", directory, name), kTransferBytesMax));
  SLUICE_TRY(TransferCheckpoint checkpoint, decode_transfer(bytes));
  if (checkpoint.last.op != op)
    return fail(log::Errc::kDamagedCheckpoint,
                fmt::format("{}/{} holds the checkpoint of op {}, which does not match its name", directory, name, checkpoint.last.op));
  const vsr::Checkpoint known_as = name_of(checkpoint, bytes);
  return TransferFiles::Loaded{std::move(checkpoint), known_as};
}

// Runs `job` on another thread, and gives its result to `done`.
template <typename T, typename Job>
void run(storage::IoQueue& queue, Job job, TransferFiles::Done<T> done) {
  auto result = std::make_shared<std::optional<T>>();
  queue.submit(
      [job = std::move(job), result]() mutable -> Result<void> {
        SLUICE_TRY(*result, job());
        return {};
      },
      [result, done = std::move(done)](Result<void> outcome) mutable {
        if (!outcome) return done(fail(std::move(outcome).error()));
        done(*std::move(*result));
      });
}

}  // namespace

Result<void> TransferFiles::find() {
  *there_ = {};
  SLUICE_TRY(const std::vector<std::string> names, storage_.list(directory_));
  for (const std::string& name : names) {
    if (const auto op = log::parse_segment_name(name, kKept)) there_->kept.insert(*op);
    if (const auto op = log::parse_segment_name(name, kOffered)) there_->offered.insert(*op);
  }
  return {};
}

Result<TransferFiles::Loaded> TransferFiles::load(Op op) const {
  return load_file(storage_, directory_, name_for(op, kOffered), op);
}

void TransferFiles::keep(TransferCheckpoint checkpoint, Done<void> done) {
  const Op op = checkpoint.last.op;
  queue_.submit(
      [&storage = storage_, directory = directory_, checkpoint = std::move(checkpoint)] {
        return storage::replace_file(storage, directory, name_for(checkpoint.last.op, kKept), encode_transfer(checkpoint));
      },
      [there = there_, op, done = std::move(done)](Result<void> outcome) mutable {
        if (outcome) there->kept.insert(op);
        done(std::move(outcome));
      });
}

void TransferFiles::offer(Op op, Done<vsr::Checkpoint> done) {
  run<vsr::Checkpoint>(
      queue_,
      [&storage = storage_, directory = directory_, op]() -> Result<vsr::Checkpoint> {
        SLUICE_TRY(const Loaded loaded, load_file(storage, directory, name_for(op, kKept), op));
        SLUICE_CHECK(
            storage.rename(fmt::format("{}/{}", directory, name_for(op, kKept)), fmt::format("{}/{}", directory, name_for(op, kOffered))));
        SLUICE_CHECK(storage.sync_directory(directory));
        return loaded.name;
      },
      [there = there_, op, done = std::move(done)](Result<vsr::Checkpoint> outcome) mutable {
        // One that cannot be read is no use to anybody.
        there->kept.erase(op);
        if (outcome) there->offered.insert(op);
        done(std::move(outcome));
      });
}

void TransferFiles::take(const vsr::Checkpoint& name, ByteVector bytes, Done<void> done) {
  queue_.submit(
      [&storage = storage_, directory = directory_, group = group_, name, bytes = std::move(bytes)]() -> Result<void> {
        SLUICE_TRY(const TransferCheckpoint checkpoint, decode_transfer(bytes));
        if (name_of(checkpoint, bytes) != name || group != GroupDirectory{checkpoint.state.group, checkpoint.state.incarnation})
          return fail(log::Errc::kDamagedCheckpoint,
                      fmt::format("the checkpoint received for op {} differs from the one offered", name.last.op));
        return storage::replace_file(storage, directory, name_for(name.last.op, kOffered), bytes);
      },
      [there = there_, op = name.last.op, done = std::move(done)](Result<void> outcome) mutable {
        if (outcome) there->offered.insert(op);
        done(std::move(outcome));
      });
}

void TransferFiles::read(Op op, std::uint32_t first, std::uint32_t end, Done<ByteVector> done) {
  run<ByteVector>(
      queue_,
      [&storage = storage_, path = fmt::format("{}/{}", directory_, name_for(op, kOffered)), first, end]() -> Result<ByteVector> {
        SLUICE_TRY(const storage::FilePtr file, storage.open(path, storage::OpenMode::kRead));
        ByteVector bytes((end - first) * kChunkBytes);
        SLUICE_TRY(const std::size_t got, file->read(first * kChunkBytes, bytes));
        bytes.resize(got);
        return bytes;
      },
      std::move(done));
}

void TransferFiles::remove_older(Op newest, Op before) {
  std::vector<std::string> paths;
  const auto take_from = [&](std::set<Op>& ops, const char* ending, Op op) {
    for (; !ops.empty() && *ops.begin() < op; ops.erase(ops.begin())) {
      paths.push_back(fmt::format("{}/{}", directory_, name_for(*ops.begin(), ending)));
    }
  };
  take_from(there_->kept, kKept, newest);
  take_from(there_->offered, kOffered, before);
  if (paths.empty()) return;
  // One that stays is found by the next start, and goes with the next ones.
  queue_.submit(
      [&storage = storage_, paths = std::move(paths)]() -> Result<void> {
        for (const std::string& path : paths) SLUICE_CHECK(storage.remove(path));
        return {};
      },
      [](const Result<void>&) {});
}

Result<void> write_transfer_file(storage::Storage& storage, const std::string& directory, const TransferCheckpoint& checkpoint,
                                 bool offered) {
  return storage::replace_file(storage, directory, name_for(checkpoint.last.op, offered ? kOffered : kKept), encode_transfer(checkpoint));
}

}  // namespace sluice::node
