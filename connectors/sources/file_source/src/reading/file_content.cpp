// SPDX-License-Identifier: Apache-2.0
#include "reading/file_content.hpp"

#include <sys/stat.h>
#include <xxhash.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

#include <sluice/outcome.hpp>

#include "connectors/lib/readers/parquet_reader.hpp"

namespace sluice::file_source {

bool FileContent::open() {
  if (file_) return true;
  try {
    FileHandle file = open_for_reading(path_);
    if (status_of(file, path_).id == id_) file_ = std::move(file);
  } catch (const std::system_error& e) {
    if (e.code() != std::errc::no_such_file_or_directory) throw;
  }
  return is_open();
}

FileContent FileContent::reopened() const {
  FileContent content(id_, path_);
  content.decompress(compression_, stop_);
  return content;
}

std::size_t FileContent::read(std::uint64_t offset, char* out, std::size_t count) {
  if (!is_compressed()) return read_at(file_, path_, out, count, offset);
  if (inflation_ && offset == 0 && count <= inflation_->head.size()) return inflation_->head.copy(out, count);
  if (!inflation_ || offset < inflation_->output_offset) inflation_ = std::make_unique<Inflation>(compression_);
  for (std::string skipped; inflation_->output_offset < offset;) {
    skipped.resize(std::min<std::uint64_t>(kChunkBytes, offset - inflation_->output_offset));
    if (inflate(skipped.data(), skipped.size()) < skipped.size()) return 0;
  }
  return inflate(out, count);
}

std::string FileContent::read(std::uint64_t offset, std::size_t count) {
  std::string bytes(count, '\0');
  bytes.resize(read(offset, bytes.data(), count));
  return bytes;
}

std::size_t FileContent::inflate(char* out, std::size_t count) {
  // An exception discards the half-advanced stream.
  std::unique_ptr<Inflation> stream = std::move(inflation_);
  std::size_t done = 0;
  while (true) {
    if (stop_.stop_requested()) throw CancelledError();
    done += stream->decoder.read(stream->unread, out + done, count - done);
    if (done == count) break;
    stream->input.resize(std::min<std::uint64_t>(kChunkBytes, compressed_limit_ - stream->input_offset));
    stream->unread = {stream->input.data(), read_at(file_, path_, stream->input.data(), stream->input.size(), stream->input_offset)};
    stream->input_offset += stream->unread.size();
    if (!stream->unread.empty()) continue;
    if (!stream->decoder.complete())
      throw GzipError(GzipError::Cause::kTruncated, "the compressed data is truncated or still being written");
    break;
  }
  stream->head.append(out, std::min(done, kFingerprintBytes - stream->head.size()));
  stream->output_offset += done;
  inflation_ = std::move(stream);
  return done;
}

std::optional<Point> FileContent::point_at(std::uint64_t offset) {
  const std::size_t edge = std::min<std::uint64_t>(offset, kFingerprintBytes);
  const std::string head = read(0, edge);
  const std::string tail = read(offset - edge, edge);
  if (head.size() < edge || tail.size() < edge) return std::nullopt;
  return make_point(offset, head, tail);
}

bool FileContent::contains(const Point& point) {
  if (point.offset == 0 || !readers::is_parquet({}, "", "", {point.offset, point.detail}))
    return point_at(point.offset) == Point{point.offset, point.fingerprint};
  return static_cast<std::uint32_t>(point.fingerprint) == change_stamp(point.offset) ||
         point.fingerprint >> 32 == whole_fingerprint(point.offset) >> 32;
}

// Unlike the modification time, the change time cannot be set back.
std::uint32_t FileContent::change_stamp(std::uint64_t size) {
  struct stat status{};
  if (::fstat(file_.get(), &status) != 0) throw_errno(errno, "cannot read the status of " + path_);
  const std::array<std::uint64_t, 4> parts{size, point_at(size).value_or(Point{}).fingerprint,
                                           static_cast<std::uint64_t>(status.st_ctim.tv_sec),
                                           static_cast<std::uint64_t>(status.st_ctim.tv_nsec)};
  return static_cast<std::uint32_t>(XXH3_64bits(parts.data(), sizeof(parts)));
}

std::uint64_t FileContent::whole_fingerprint(std::uint64_t size) {
  const std::uint32_t stamp = change_stamp(size);  // first, so that a write during the reads makes it stale
  if (whole_fingerprint_ && static_cast<std::uint32_t>(*whole_fingerprint_) == stamp) return *whole_fingerprint_;
  std::uint64_t hash = 0;
  std::string chunk(kChunkBytes, '\0');
  for (std::uint64_t offset = 0; offset < size; offset += kChunkBytes) {
    const std::size_t count = read(offset, chunk.data(), std::min<std::uint64_t>(kChunkBytes, size - offset));
    if (count == 0) break;
    hash = XXH3_64bits_withSeed(chunk.data(), count, hash);
  }
  return whole_fingerprint_.emplace(hash << 32 | stamp);
}

std::optional<Point> FileContent::decompressed_point(const Point& compressed) {
  FileContent prefix(id_, path_);
  if (!is_compressed() || !prefix.open() || !prefix.contains(compressed)) return std::nullopt;
  prefix.decompress(compression_, stop_);
  prefix.compressed_limit_ = compressed.offset;
  try {
    return prefix.end_point();
  } catch (const GzipError&) {
    return std::nullopt;
  }
}

Point FileContent::end_point() {
  if (!is_compressed()) return point_at(status().size).value_or(Point{});
  std::string tail;
  for (std::uint64_t size = 0;;) {
    const std::string chunk = read(size, kChunkBytes);
    if (chunk.empty()) return make_point(size, inflation_->head, tail);
    tail.erase(0, tail.size() - std::min(tail.size(), kFingerprintBytes)).append(chunk);
    size += chunk.size();
  }
}

}  // namespace sluice::file_source
