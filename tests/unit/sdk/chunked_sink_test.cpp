// SPDX-License-Identifier: Apache-2.0
#include <sluice/delivery/chunked_sink.hpp>

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include <sluice/testing/sink_driver.hpp>

namespace sluice {
namespace {

using PushedChunks = std::vector<std::string>;

// Rejects a chunk that has the payload "!".
template <bool kOwnPositions>
class ChunkRecorder final : public ChunkedSink {
 public:
  struct Config {
    static void bind(Binding<Config>& /*b*/) {}
  };
  static constexpr Descriptor kDescriptor{.id = "chunk_recorder", .summary = "Records", .ordered = true, .own_positions = kOwnPositions};
  static inline PushedChunks stored;

  ChunkRecorder(Config /*config*/, Context& context) : ChunkedSink(context, {.max_records = 3}) { stored.clear(); }

 private:
  void push(const Batch& /*batch*/, std::span<const Record> records) override {
    std::string chunk;
    for (const Record& record : records) chunk += record.payload_or_empty();
    if (chunk.find('!') != std::string::npos) throw RecordError("test.rejected", "rejected");
    stored.push_back(chunk);
  }
};

// Each text is one offset, and each of its characters is a part.
template <bool kOwnPositions>
PushedChunks stored_chunks(const std::vector<std::string>& offsets) {
  std::vector<testing::TestRecord> records;
  for (std::uint64_t offset = 0; offset < offsets.size(); ++offset) {
    for (std::uint32_t part = 0; part < offsets[offset].size(); ++part)
      records.push_back({.payload = offsets[offset].substr(part, 1), .offset = offset, .part_index = part});
  }
  testing::SinkOf<ChunkRecorder<kOwnPositions>> sink;
  const testing::TestPartition partition;
  EXPECT_FALSE(sink->open());
  EXPECT_FALSE(sink->assign({partition}).failure);
  sink->write(partition, records);
  return ChunkRecorder<kOwnPositions>::stored;
}

TEST(ChunkedSinkParts, StayTogetherOnlyWithOwnPositions) {
  EXPECT_EQ(stored_chunks<true>({"a", "bcde", "f"}), (PushedChunks{"abcde", "f"}));
  EXPECT_EQ(stored_chunks<false>({"a", "bcde", "f"}), (PushedChunks{"abc", "def"}));
}

TEST(ChunkedSinkParts, AreRejectedTogetherWithOwnPositions) {
  EXPECT_EQ(stored_chunks<true>({"a", "b", "cdef!", "g"}), (PushedChunks{"a", "b"}));
  EXPECT_EQ(stored_chunks<true>({"ab", "!"}), PushedChunks{"ab"});
  EXPECT_EQ(stored_chunks<true>({"ab!"}), PushedChunks{});
  EXPECT_EQ(stored_chunks<false>({"ab!"}), (PushedChunks{"a", "b"}));
}

}  // namespace
}  // namespace sluice
