// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "core/metadata/catalog.hpp"

namespace sluice::metadata {
namespace {

TEST(TaggedOptions, RaiseTheFormatVersionOnlyWhenSet) {
  for (const bool index_sync : {false, true}) {
    const CreateTopic create{{"s", "t"}, {.index_sync = index_sync, .compression = entry::Codec::kNone}, View(0)};
    const ByteVector command = encode(create);
    EXPECT_EQ(load_le<std::uint16_t>(command.data()), index_sync ? 4 : 2);
    EXPECT_EQ(decode_command(command).value(), Command(create));
    Catalog catalog;
    ASSERT_TRUE(catalog.apply(Op(1), create));
    const ByteVector snapshot = catalog.encode_snapshot();
    EXPECT_EQ(load_le<std::uint16_t>(snapshot.data()), index_sync ? 4 : 2);
    EXPECT_EQ(Catalog::decode_snapshot(snapshot).value().find(create.name)->options, create.options);
  }
}

TEST(TaggedOptions, RejectAnUnknownTagOrValue) {
  for (const std::size_t from_end : {9U, 8U}) {
    ByteVector command = encode(CreateTopic{{"s", "t"}, {.index_sync = true, .compression = entry::Codec::kNone}, View(0)});
    command[command.size() - from_end] = std::byte{200};
    EXPECT_FALSE(decode_command(command));
  }
}

}  // namespace
}  // namespace sluice::metadata
