// SPDX-License-Identifier: Apache-2.0
#include "core/bus/read_ahead.hpp"

#include <gtest/gtest.h>

namespace sluice::bus::test {
namespace {

// Each socket read returns the next string of the script; "!" fails.
struct ScriptedReader {
  ScriptedReader(std::size_t capacity, std::vector<std::string> reads) : script(std::move(reads)) { reader.set_capacity(capacity); }

  std::string read(std::size_t size) {
    ByteVector into(size);
    const auto count = reader.read(into);
    return count ? std::string(as_text(Bytes(into).first(*count))) : "error";
  }

  std::vector<std::string> script;
  std::vector<std::size_t> requested;
  ReadAhead reader{[this](MutableBytes into) -> Result<std::size_t> {
    const std::string& next = script.at(requested.size());
    requested.push_back(into.size());
    std::ranges::copy(as_bytes(next), into.begin());
    if (next == "!") return fail(sluice::Errc::kCancelled, "cancelled");
    return next.size();
  }};
};

TEST(ReadAheadRules, ServesBufferedBytesFirstAndReadsLargeDestinationsDirectly) {
  ScriptedReader in(8, {"abcde", "0123456789"});
  EXPECT_EQ(in.read(2), "ab");
  EXPECT_EQ(in.read(20), "cde");
  EXPECT_EQ(in.read(20), "0123456789");
  EXPECT_EQ(in.requested, (std::vector<std::size_t>{8, 20}));
}

TEST(ReadAheadRules, CapacityZeroIsUnbuffered) {
  ScriptedReader in(0, {"a", "bc"});
  EXPECT_EQ(in.read(1), "a");
  EXPECT_EQ(in.read(3), "bc");
  EXPECT_EQ(in.requested, (std::vector<std::size_t>{1, 3}));
}

TEST(ReadAheadRules, ACancelledOrEmptyFillLeavesTheBufferEmpty) {
  ScriptedReader in(8, {"ab", "!", "", "c"});
  for (const char* expected : {"ab", "error", "", "c"}) EXPECT_EQ(in.read(4), expected);
}

}  // namespace
}  // namespace sluice::bus::test
