// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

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

TEST(Bookmarks, OffsetsAreExactAndACorruptTokenIsFatal) {
  const Offsets offsets{{"\" seen=", INT64_MIN}, {"", INT64_MAX}};
  EXPECT_EQ(offsets_from_token(offsets_to_token(offsets)), offsets);
  for (const char* token : {"{", "[]", R"({"a":1.5})"}) EXPECT_THROW((void)offsets_from_token(token), FatalError);
}

}  // namespace
}  // namespace sluice::paging_model
