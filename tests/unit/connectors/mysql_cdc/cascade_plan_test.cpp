// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fmt/format.h>

#include "cascades/planner.hpp"
#include "cascades/spelling.hpp"

namespace sluice::mysql_cdc {
namespace {

using testing::ElementsAre, testing::IsEmpty, testing::UnorderedElementsAre;

TableName in_shop(std::string table) {
  return {"shop", std::move(table)};
}

KeyChanges changes_in(std::string_view statement) {
  const std::vector<Token> tokens = sql::tokenize(statement, sql::Syntax::mysql_statement());
  return key_changes(Tokens(tokens), in_shop("t"));
}

// Each entry is a table and the rest of a FOREIGN KEY clause.
KeyGraph graph_of(const std::vector<std::pair<std::string, std::string>>& clauses) {
  KeyGraph graph;
  for (const auto& [table, clause] : clauses) {
    KeyGraph::Keys keys = graph.keys_of(in_shop(table));
    keys.push_back(changes_in("ALTER TABLE t ADD FOREIGN KEY " + clause).added.at(0));
    keys.back().child = in_shop(table);
    graph.set(in_shop(table), std::move(keys));
  }
  return graph;
}

// Such as "a/b* delete" or "a p=id". The star marks a recursive link, and "?b" an inexact step.
std::vector<std::string> shown(const std::vector<CascadeStep>& steps) {
  std::vector<std::string> lines;
  for (const CascadeStep& step : steps) {
    std::string line;
    for (const CascadeStep::Link& link : step.links) line += link.is_recursive ? "*" : (line.empty() ? "" : "/") + link.key.child.table;
    if (step.deletes) line += " delete";
    for (const auto& [column, source] : step.assignments) line += fmt::format(" {}={}", column, source.empty() ? "null" : source);
    lines.push_back(step.is_exact ? line : '?' + step.table.table);
  }
  return lines;
}

TEST(ForeignKeyClauses, AreReadFromEveryForm) {
  const KeyChanges created = changes_in(R"(CREATE TABLE IF NOT EXISTS shop.t (id INT COMMENT 'references x (y) on delete cascade',
      p INT REFERENCES P ON DELETE CASCADE, CONSTRAINT `Fk` FOREIGN KEY ix (`A`, b) REFERENCES far.q (X, y) MATCH FULL ON UPDATE SET NULL,
      CONSTRAINT FOREIGN KEY (id) REFERENCES r (id) ON DELETE RESTRICT ON UPDATE SET DEFAULT))");
  ASSERT_EQ(created.added.size(), 2U);
  EXPECT_TRUE(created.added[0].is_doubtful);
  EXPECT_EQ(created.added[1], (ForeignKey{.child = in_shop("t"),
                                          .name = "fk",
                                          .columns = {"a", "b"},
                                          .parent = {"far", "q"},
                                          .referenced = {"x", "y"},
                                          .on_update = ForeignKey::Action::kSetNull}));

  const KeyChanges altered = changes_in(
      "ALTER ONLINE TABLE t NOWAIT DROP FOREIGN KEY IF EXISTS A, DROP CONSTRAINT b, DROP c, "
      "ADD COLUMN (n INT, p INT REFERENCES p (id) ON DELETE SET NULL)");
  EXPECT_THAT(altered.dropped, ElementsAre("a", "b"));
  ASSERT_EQ(altered.added.size(), 1U);
  EXPECT_THAT(altered.added[0].columns, ElementsAre("p"));
}

TEST(CascadePlan, ChangesDescendantsFirst) {
  const KeyGraph graph = graph_of({{"a", "(p) REFERENCES p (id) ON DELETE CASCADE"},
                                   {"b", "(a) REFERENCES a (id) ON DELETE CASCADE"},
                                   {"c", "(b) REFERENCES b (id) ON DELETE SET NULL"},
                                   {"d", "(c) REFERENCES c (id) ON DELETE CASCADE ON UPDATE CASCADE"}});
  EXPECT_THAT(shown(plan_delete(graph, in_shop("p"))), ElementsAre("a/b/c b=null", "a/b delete", "a delete"));
  EXPECT_THAT(plan_update(graph, in_shop("p"), {"id"}), IsEmpty());
}

TEST(CascadePlan, FollowsAnUpdateOnlyThroughTheChangedColumns) {
  const KeyGraph graph = graph_of({{"a", "(x, y) REFERENCES p (k, l) ON UPDATE CASCADE ON DELETE SET NULL"},
                                   {"b", "(a) REFERENCES a (id) ON UPDATE CASCADE"},
                                   {"c", "(u, v) REFERENCES a (y, id) ON UPDATE CASCADE"},
                                   {"d", "(u, v) REFERENCES a (y, id) ON UPDATE SET NULL"}});
  EXPECT_THAT(shown(plan_update(graph, in_shop("p"), {"k"})), ElementsAre("a x=k"));
  EXPECT_THAT(shown(plan_update(graph, in_shop("p"), {"l"})), ElementsAre("a/c u=l", "a/d u=null v=null", "a y=l"));
  EXPECT_THAT(shown(plan_delete(graph, in_shop("p"))), ElementsAre("a/c u=null", "a/d u=null v=null", "a x=null y=null"));
  EXPECT_THAT(plan_update(graph, in_shop("p"), {"name"}), IsEmpty());
}

TEST(CascadePlan, ASelfReferenceIsRecursive) {
  const KeyGraph graph = graph_of({{"a", "(p) REFERENCES p (id) ON DELETE CASCADE"},
                                   {"a", "(up) REFERENCES a (id) ON DELETE CASCADE ON UPDATE CASCADE"},
                                   {"b", "(a) REFERENCES a (id) ON DELETE CASCADE"}});
  EXPECT_THAT(shown(plan_delete(graph, in_shop("p"))), ElementsAre("a*/b delete", "a* delete"));
  EXPECT_THAT(shown(plan_delete(graph, in_shop("a"))), ElementsAre("a*/b delete", "a* delete", "b delete"));
  // The server refuses this update if the row has children.
  EXPECT_THAT(plan_update(graph, in_shop("a"), {"id"}), IsEmpty());
}

TEST(CascadePlan, ACycleOfDeletesAffectsOnlyTheTablesThatItReaches) {
  const KeyGraph graph = graph_of({{"a", "(p) REFERENCES p (id) ON DELETE CASCADE"},
                                   {"a", "(up) REFERENCES a (id) ON DELETE CASCADE"},
                                   {"a", "(root) REFERENCES a (id) ON DELETE CASCADE"},
                                   {"b", "(a) REFERENCES a (id) ON DELETE SET NULL"},
                                   {"c", "(b) REFERENCES b (id) ON DELETE CASCADE"},
                                   {"z", "(p) REFERENCES p (id) ON DELETE CASCADE"}});
  EXPECT_THAT(shown(plan_delete(graph, in_shop("p"))), ElementsAre("?a", "?b", "z delete"));

  const KeyGraph pair = graph_of({{"a", "(b) REFERENCES b (id) ON DELETE CASCADE"}, {"b", "(a) REFERENCES a (id) ON DELETE CASCADE"}});
  EXPECT_THAT(shown(plan_delete(pair, in_shop("a"))), testing::IsSupersetOf({"?a", "?b"}));
}

TEST(CascadePlan, ACycleThatSetsNullEnds) {
  const KeyGraph graph = graph_of({{"a", "(b) REFERENCES b (id) ON DELETE SET NULL"}, {"b", "(a) REFERENCES a (id) ON DELETE CASCADE"}});
  EXPECT_THAT(shown(plan_delete(graph, in_shop("a"))), ElementsAre("b/a b=null", "b delete"));
}

TEST(CascadePlan, TwoActionsOnOneColumnDependOnTheServersOrder) {
  const KeyGraph graph = graph_of({{"a", "(p) REFERENCES p (id) ON DELETE CASCADE"},
                                   {"b", "(x) REFERENCES p (id) ON DELETE SET NULL"},
                                   {"b", "(x) REFERENCES a (id) ON DELETE CASCADE"},
                                   {"c", "(x) REFERENCES p (id) ON DELETE SET NULL"},
                                   {"c", "(y) REFERENCES a (id) ON DELETE CASCADE"}});
  EXPECT_THAT(shown(plan_delete(graph, in_shop("p"))), UnorderedElementsAre("?b", "?b", "a/c delete", "a delete", "c x=null"));
}

TEST(CascadePlan, TooManyChainsLeaveOneInexactStepForEachTable) {
  constexpr int kLevels = 40;
  std::vector<std::pair<std::string, std::string>> clauses;
  for (int level = 1; level <= kLevels; ++level) {
    for (const char* column : {"x", "y"})
      clauses.emplace_back(fmt::format("t{}", level), fmt::format("({}) REFERENCES t{} (id) ON DELETE CASCADE", column, level - 1));
  }
  const std::vector<CascadeStep> steps = plan_delete(graph_of(clauses), in_shop("t0"));
  EXPECT_THAT(steps, testing::SizeIs(kLevels));
  EXPECT_THAT(steps, testing::Each(testing::Field(&CascadeStep::is_exact, false)));
}

TEST(KeySpelling, DecidesHowASinkCompares) {
  using enum ForeignKey::Match;
  const auto compare = [](ForeignKey::Match match, const char* one, const char* other) {
    return comparison_of(match, Spelling::of(one).with(Spelling::of(other)));
  };
  EXPECT_EQ(compare(kCaselessText, "ab-1", "c d"), Comparison::kExact);
  EXPECT_EQ(compare(kCaselessText, "ab", "AB"), Comparison::kIgnoringCase);
  EXPECT_EQ(compare(kCasedText, "ab", "AB"), Comparison::kExact);
  EXPECT_EQ(compare(kCaselessText, "e", "é"), Comparison::kImpossible);
  EXPECT_EQ(compare(kBinaryText, "e", "é"), Comparison::kExact);
  EXPECT_EQ(compare(kBinaryText, "e", "e "), Comparison::kImpossible);
  EXPECT_EQ(compare(kUnsupported, "1", "1"), Comparison::kImpossible);
}

}  // namespace
}  // namespace sluice::mysql_cdc
