// SPDX-License-Identifier: Apache-2.0
// One JSON record per datum of an Avro container file. A position is the start of a block and the number of its consumed data.
#include <fmt/format.h>

#include <optional>

#include "connectors/lib/readers/avro/datum_reader.hpp"
#include "connectors/lib/readers/avro_codecs.hpp"
#include "connectors/lib/readers/detection.hpp"

namespace sluice::readers {
namespace {

constexpr std::size_t kAvroSyncBytes = 16;
constexpr std::size_t kAvroHeaderBytesMax = std::size_t{16} << 20;
constexpr std::size_t kAvroMetadataEntriesMax = 10'000;
// Nulls and empty records take no bytes, so the size of a block does not bound their number.
constexpr std::uint64_t kEmptyDataMax = 1'000'000;

// Reads the framing from bytes that may be incomplete. Once it runs out of bytes, it returns zeros and empty strings.
struct Framing {
  std::string_view rest;
  bool incomplete = false;

  std::string_view bytes(std::uint64_t count) {
    if (count > rest.size()) incomplete = true;
    if (incomplete) return {};
    const std::string_view taken = rest.substr(0, count);
    rest.remove_prefix(count);
    return taken;
  }

  std::int64_t number() {
    std::uint64_t bits = 0;
    for (int shift = 0; shift < 64; shift += 7) {
      const std::string_view byte = bytes(1);
      if (incomplete) return 0;
      bits |= static_cast<std::uint64_t>(byte[0] & 0x7F) << shift;
      if ((byte[0] & 0x80) == 0) return static_cast<std::int64_t>(bits >> 1) ^ -static_cast<std::int64_t>(bits & 1);
    }
    throw std::runtime_error("a number has more than 64 bits");
  }

  std::string_view sized(std::size_t limit) {
    const std::int64_t size = number();
    if (size < 0 || static_cast<std::uint64_t>(size) > limit) {
      throw std::runtime_error(fmt::format("the size {} is corrupt, or above the limit of {} MiB", size, limit >> 20));
    }
    return bytes(static_cast<std::uint64_t>(size));
  }
};

class AvroFileDecoder final : public Decoder {
 public:
  explicit AvroFileDecoder(const Start& start)
      : offset_(resume_offset(start.position)), consumed_(detail_of(start.position, Kind::kAvro)) {}

  bool review(std::string_view chunk, bool last) override {
    buffer_ += chunk;
    if (read_header()) {
      buffer_ = std::string();
      used_ = 0;
      return false;
    }
    if (last) stop(fmt::format("the stored position {} is inside the header", offset_));
    return true;
  }

  void feed(std::string_view chunk) override { buffer_.erase(0, std::exchange(used_, 0)).append(chunk); }

  Step drain(Consumer& consumer) override {
    if (!datums_) {
      if (!read_header()) return Step::kMore;
      offset_ += used_;
    }
    while (block_bytes_ > 0 || load_block()) {
      for (; consumed_ < count_; ++consumed_) {
        while (decoded_ <= consumed_) decode_datum();
        if (!consumer.consume({.text = json_, .end_offset = offset_ + block_bytes_, .json = true, .table_schema = datums_->table_schema()}))
          return Step::kFull;
      }
      offset_ += std::exchange(block_bytes_, 0);
      consumed_ = 0;
      data_ = std::string();
    }
    return Step::kMore;
  }

  Step flush(const Flush& flush, Consumer& /*consumer*/) override {
    if (flush.end && used_ < buffer_.size()) {
      stop(fmt::format("it is truncated: it ends at byte {}, inside the {} at byte {}", offset_ + buffer_.size() - used_,
                       datums_ ? "block" : "header", offset_));
    }
    return Step::kMore;
  }

  [[nodiscard]] Position position() const override { return make_position(offset_, Kind::kAvro, consumed_); }
  [[nodiscard]] Held held() const override { return {.unfinished_bytes = buffer_.size() - used_}; }

 private:
  // Returns false if more bytes are needed.
  bool read_header() {
    Framing in{buffer_};
    if (!kAvroMagic.starts_with(in.rest.substr(0, kAvroMagic.size()))) stop("it does not start like an Avro container file");
    try {
      (void)in.bytes(kAvroMagic.size());
      std::optional<std::string_view> schema;
      std::string_view codec = "null";
      std::size_t entries = 0;
      while (std::int64_t count = in.number()) {
        // A negative count is followed by the size in bytes.
        if (count < 0) (void)in.number();
        for (; count != 0 && !in.incomplete; count += count < 0 ? 1 : -1) {
          if (++entries > kAvroMetadataEntriesMax) throw std::runtime_error("it has more than 10000 entries");
          const std::string_view key = in.sized(kAvroHeaderBytesMax);
          const std::string_view value = in.sized(kAvroHeaderBytesMax);
          if (key == "avro.schema") schema = value;
          if (key == "avro.codec") codec = value;
        }
      }
      sync_ = in.bytes(kAvroSyncBytes);
      if (in.incomplete && buffer_.size() > kAvroHeaderBytesMax) throw std::runtime_error("it is larger than the limit of 16 MiB");
      if (in.incomplete) return false;
      if (!schema) throw std::runtime_error("it has no schema");
      codec_ = find_avro_codec(codec);
      datums_.emplace(*schema);
    } catch (const std::runtime_error& error) {
      stop(fmt::format("the header: {}", error.what()));
    }
    used_ = buffer_.size() - in.rest.size();
    return true;
  }

  // Returns false if more bytes are needed.
  bool load_block() {
    Framing in{std::string_view(buffer_).substr(used_)};
    try {
      if (in.rest.starts_with(kAvroMagic)) throw std::runtime_error("another container starts here; Avro files cannot be concatenated");
      count_ = static_cast<std::uint64_t>(in.number());
      const std::string_view block = in.sized(kAvroBlockBytesMax);
      const std::string_view sync = in.bytes(kAvroSyncBytes);
      if (in.incomplete) return false;
      if (sync != sync_) throw std::runtime_error("it is corrupt: the file's sync marker does not follow it");
      data_ = codec_(block);
      if (count_ > data_.size() + kEmptyDataMax || (count_ == 0 && !data_.empty())) throw std::runtime_error("its record count is corrupt");
    } catch (const std::runtime_error& error) {
      stop(fmt::format("the block at byte {}: {}", offset_, error.what()));
    }
    block_bytes_ = buffer_.size() - used_ - in.rest.size();
    used_ += block_bytes_;
    undecoded_ = data_;
    decoded_ = 0;
    return true;
  }

  void decode_datum() {
    try {
      json_ = datums_->take_json(undecoded_);
      if (decoded_ + 1 == count_ && !undecoded_.empty()) throw std::runtime_error("the block is corrupt: bytes follow its last record");
    } catch (const std::runtime_error& error) {
      stop(fmt::format("record {} of the block at byte {}: {}", decoded_ + 1, offset_, error.what()));
    }
    ++decoded_;
  }

  [[noreturn]] static void stop(const std::string& problem) { throw ReadError(ReadError::Cause::kAvro, problem); }

  std::uint64_t offset_;    // of the current block
  std::uint64_t consumed_;  // its data that the consumer has taken
  std::string buffer_;
  std::size_t used_ = 0;
  std::string sync_;
  AvroCodec codec_ = nullptr;
  std::optional<DatumReader> datums_;
  std::uint64_t block_bytes_ = 0;  // 0 until the block is loaded
  std::uint64_t count_ = 0;
  std::uint64_t decoded_ = 0;
  std::string data_;
  std::string_view undecoded_;
  std::string json_;
};

}  // namespace

std::unique_ptr<Decoder> make_avro_decoder(const Start& start) {
  return std::make_unique<AvroFileDecoder>(start);
}

}  // namespace sluice::readers
