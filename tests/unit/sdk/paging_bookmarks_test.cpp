// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>
#include <malloc.h>

#include <sluice/paging/bookmark.hpp>

#include "paging_reading.hpp"

namespace sluice::paging_model {
namespace {

TEST(Bookmarks, ARestartInsideAPageDropsOnlyAnUnchangedStart) {
  for (const bool changes : {false, true}) {
    Page page{.items = {{.key = "1", .payload = "a"}, {.key = "2", .payload = "b"}}};
    Reading reading({.fetch = [&](const PageRequest&) { return page; }, .bookmarks = true});
    reading.poll(1);
    reading.restart();
    if (changes) page.items[0].key = "3";
    EXPECT_EQ(reading.drain(), (changes ? Texts{"a", "b"} : Texts{"b"}));
    EXPECT_TRUE(reading.has_finished());
  }
}

TEST(Bookmarks, ARejectedItemNeedsNoValidTopic) {
  const Page page{.items = {{.payload = "a", .problem = "bad", .topic = "no such/topic"}, {.payload = "b"}}};
  Reading reading({.fetch = [&](const PageRequest&) { return Page(page); }, .bookmarks = true});
  EXPECT_EQ(reading.drain(), Texts{"b"});
  EXPECT_EQ(reading.dead_letters, 1);
}

TEST(Bookmarks, FinishedPagesAndRepeatsHoldNoMemory) {
  constexpr std::size_t kItems = 20'000;
  const auto allocated = [] { return mallinfo2().uordblks + mallinfo2().hblkhd; };
  std::size_t limit = 0;
  const auto fetch = [&](const PageRequest&) {
    EXPECT_LT(allocated(), limit);
    return Page{.items = std::vector<Item>(kItems, Item{.skip = true})};
  };
  Reading reading({.fetch = fetch, .bookmarks = true});
  limit = allocated() + (kItems * sizeof(Item) / 2);
  reading.drain();
  EXPECT_LT(allocated(), limit);
}

TEST(Bookmarks, OffsetsAreExactAndACorruptTokenIsFatal) {
  const Offsets offsets{{"\" seen=", INT64_MIN}, {"", INT64_MAX}};
  EXPECT_EQ(offsets_from_token(offsets_to_token(offsets)), offsets);
  for (const char* token : {"{", "[]", R"({"a":1.5})"}) EXPECT_THROW((void)offsets_from_token(token), FatalError);
}

}  // namespace
}  // namespace sluice::paging_model
