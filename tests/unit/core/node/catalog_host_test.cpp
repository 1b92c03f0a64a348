// SPDX-License-Identifier: Apache-2.0
#include "core/node/group/catalog_host.hpp"

#include <fmt/format.h>

#include "core/node/group/open_group.hpp"
#include "tests/unit/core/node/host_fixture.hpp"

namespace sluice::node {
namespace {

using CatalogHostTest = HostFixture;

TEST_F(CatalogHostTest, ItsLogGoesWhereACheckpointCoversIt) {
  log::LogOptions with = options();
  with.group = kMetadataGroup;
  with.incarnation = Incarnation(0);
  CatalogHost host({}, open_log(with), {}, clock_, states_.start());
  for (int i = 0; i < 200; ++i) {
    host.propose(metadata::SetPaused{fmt::format("connector_{}", i % 5), i % 2 == 0},
                 [](const Result<metadata::Change>& outcome) { EXPECT_TRUE(outcome.has_value()) << outcome.error().to_string(); });
    queue_.run_all();
  }
  std::size_t segments = 0;
  for (const auto& [path, node] : storage_.files()) segments += path.ends_with(".log") ? 1 : 0;
  EXPECT_LE(segments, 2U);
  std::optional<Result<void>> closed;
  host.close(into(closed));
  queue_.run_all();
  ASSERT_TRUE(closed.has_value());
  EXPECT_TRUE(closed->has_value());
}

// A replica that never heard of the group begins it in that view, so all of them must find the same one.
TEST_F(CatalogHostTest, ACreateNamesTheViewInWhichItWasPrepared) {
  log::LogOptions with = options();
  with.group = kMetadataGroup;
  with.incarnation = Incarnation(0);
  for (std::uint32_t starts = 0; starts < 3; ++starts) {
    auto opened = open_catalog(storage_, queue_, with);
    ASSERT_TRUE(opened.has_value()) << opened.error().to_string();
    CatalogHost host({}, std::move(opened->log), std::move(opened->catalog), clock_, states_.start());
    std::optional<Result<metadata::Change>> created;
    host.propose(metadata::CreateTopic{{"s", fmt::format("t{}", starts)}, {}, View(77)}, into(created));
    queue_.run_all();
    ASSERT_TRUE(created.has_value());
    ASSERT_TRUE(created->has_value()) << created->error().to_string();
    EXPECT_EQ((*created)->created->created_view, View(starts));
  }
}

}  // namespace
}  // namespace sluice::node
