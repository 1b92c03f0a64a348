// SPDX-License-Identifier: Apache-2.0
#include "core/partition/state_patch.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "core/base/random.hpp"
#include "core/partition/errc.hpp"
#include "core/partition/op.hpp"

namespace sluice::partition {
namespace {

// Also checks that the patch gives the target.
std::size_t patch_bytes(std::string_view base, std::string_view target) {
  const ByteVector patch = make_patch(as_bytes(base), as_bytes(target));
  EXPECT_EQ(patched_size(patch), target.size());
  const auto patched = apply_patch(as_bytes(base), patch);
  EXPECT_TRUE(patched && as_text(*patched) == target);
  return patch.size();
}

std::string bookmark_state(std::uint64_t position, const std::vector<std::uint64_t>& cursors) {
  std::string state = fmt::format(R"({{"position":{},"bookmarks":{{)", position);
  for (std::size_t i = 0; i < cursors.size(); ++i)
    state += fmt::format(R"("stream_{}":{{"replication_key":"updated_at","replication_key_value":{}}},)", i, cursors[i]);
  return state + fmt::format(R"(}},"last":{}}})", position);
}

TEST(StatePatch, MatchesTheWorkedExample) {
  const ByteVector patch =
      make_patch(as_bytes(std::string_view(R"({"lsn":99,"x":1})")), as_bytes(std::string_view(R"({"lsn":100,"x":1})")));
  EXPECT_EQ(as_text(patch), std::string("\x10\0\0\0\7\0\0\0\2\0\0\0\3\0\0\0", 16) + "100");
}

TEST(StatePatch, GrowsWithTheChangesAndNotWithTheState) {
  for (const std::size_t streams : {10U, 1'000U, 10'000U}) {
    std::vector<std::uint64_t> cursors(streams, 99);
    const std::string base = bookmark_state(9, cursors);
    EXPECT_EQ(patch_bytes(base, base), 4U);
    EXPECT_LT(patch_bytes(base, bookmark_state(10, cursors)), 40U) << streams;
    for (std::size_t i = 0; i < 5; ++i) cursors[(streams / 5 * i) + 1] = 12'345;
    EXPECT_LT(patch_bytes(base, bookmark_state(10, cursors)), 7 * 110U) << streams;
  }
}

TEST(StatePatch, FindsTheRestAfterALargeInsertionOrRemoval) {
  const std::string base = bookmark_state(1, std::vector<std::uint64_t>(2'000, 7));
  std::string longer = bookmark_state(22, std::vector<std::uint64_t>(2'000, 7));
  longer.insert(1'000, 5'000, 'x');
  EXPECT_LT(patch_bytes(base, longer), 5'200U);
  EXPECT_LT(patch_bytes(longer, base), 200U);
}

TEST(StatePatch, ReproducesRandomEdits) {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    SCOPED_TRACE(seed);
    SeededRandom random(seed);
    const std::uint64_t letters = 1 + random.below(4);  // few, so that anchors also match in wrong places
    const auto text = [&](std::size_t size) {
      std::string out(size, 'a');
      for (char& c : out) c = static_cast<char>('a' + random.below(letters));
      return out;
    };
    const std::string base = text(random.below(3'000));
    std::string target = base;
    for (std::uint64_t edits = random.below(12); edits > 0; --edits) {
      const std::size_t at = random.below(target.size() + 1);
      const std::size_t dropped = random.below(200);
      target.replace(at, dropped, random.below(2) == 0 ? text(random.below(200)) : base.substr(random.below(base.size() + 1), 300));
    }
    patch_bytes(base, target);
    patch_bytes(base, "");
    patch_bytes("", target);
  }
}

TEST(StatePatch, AnEnvelopeRefusesAMalformedPatch) {
  StateEnvelope envelope{Epoch(1), {.connector = "in", .sequence = 2}, 1};
  const ByteVector patch = make_patch(as_bytes(std::string_view("abc")), as_bytes(std::string_view("abXY")));
  envelope.state.bytes = patch;
  EXPECT_EQ(decode_envelope(encode_envelope(envelope)).value(), envelope);
  EXPECT_EQ(envelope.state_bytes(), 4U);
  const auto is_malformed = [&] {
    const auto decoded = decode_envelope(encode_envelope(envelope));
    return !decoded && decoded.error().is(Errc::kMalformed);
  };
  envelope.state.bytes.pop_back();
  EXPECT_TRUE(is_malformed());
  for (const std::uint32_t base_size : {2U, 1U << 21}) {  // shorter than its edit; larger than a state may be
    envelope.state.bytes = patch;
    store_le(envelope.state.bytes.data(), base_size);
    EXPECT_TRUE(is_malformed()) << base_size;
  }
}

}  // namespace
}  // namespace sluice::partition
