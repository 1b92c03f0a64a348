// SPDX-License-Identifier: Apache-2.0
// Random migrations of a modelled table, with each sink's capabilities. SLUICE_TEST_SEED gives the first seed.
#include <sluice/mirror/column_plan.hpp>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <iostream>
#include <random>

#include <gtest/gtest.h>

#include <sluice/values/widening.hpp>

namespace sluice::mirror {
namespace {

using StepKind = ColumnStep::Kind;

constexpr auto kPlannedTypes = std::to_array<std::string_view>(
    {"int16", "int64", "float", "double", "decimal(9,2)", "decimal", "string", "date", "list<int32>", "list<double>"});

// The `id` of a target column tells whose values it has.
class PlannedTable {
 public:
  PlannedTable(std::uint64_t seed, ColumnIdentity identity) : random_(seed), identity_(identity) {
    for (int i = 0; i < 4; ++i) add_source_column();
    source_.front().key = true;
    create();
  }

  void migrate_source() {
    for (std::uint64_t count = 1 + (random_() % 4); count > 0; --count) {
      PlanColumn& column = source_[random_() % source_.size()];
      const std::uint64_t choice = random_() % 10;
      if (choice < 3) {
        std::swap(column.name, source_[random_() % source_.size()].name);
      } else if (choice < 5) {
        column.name = free_name();
      } else if (choice == 5) {
        choose_type(column);
      } else if (choice == 6) {
        column.key = !column.key;
      } else if (choice == 7 && source_.size() > 1) {
        source_.erase(source_.begin() + (&column - source_.data()));
      } else if (source_.size() < 6) {
        add_source_column();
      }
    }
  }

  void follow() {
    const bool changes_key = key_ids(stored_) != key_ids(source_);
    const ColumnPlan forbidden =
        plan(stored_, source_, table_, {.may_add = false, .may_retype = false, .follows = true, .identity = identity_});
    for (const ColumnStep& step : forbidden.steps)
      EXPECT_TRUE(step.is_refused || step.kind == StepKind::kAdopt || step.kind == StepKind::kAbandon);
    if (identity_ == ColumnIdentity::kName && changes_key) {
      const ColumnPlan refused = plan(stored_, source_, table_, policy(/*refills=*/true));
      ASSERT_NE(refused.refusal(), nullptr);
      EXPECT_EQ(refused.refusal(), refused.steps.data());
      return create();
    }
    while (!attempt(changes_key) && !::testing::Test::HasFailure()) {
    }
    ASSERT_EQ(table_.columns.size(), source_.size());
    for (const PlanColumn& column : source_) {
      EXPECT_EQ(named(column.name).id, column.id);
      EXPECT_EQ(named(column.name).type, column.type);
    }
    EXPECT_EQ(key_, key_ids(source_));
    EXPECT_TRUE(plan(stored_, source_, table_, policy(/*refills=*/false)).steps.empty());
  }

  void load(bool widens_to_text) {
    const FoundTable start = table_;
    for (bool done = false; !done;) {
      const FoundTable found = table_;
      const ColumnPlan planned = plan({}, source_, found, {.widens_to_text = widens_to_text});
      done = planned.steps.empty();
      for (const ColumnStep& step : planned.steps) {
        ASSERT_TRUE(step.kind == StepKind::kAdd || step.kind == StepKind::kRetype);
        (step.kind == StepKind::kAdd ? table_.columns.emplace_back(*step.wanted) : named(step.name)).type = step.type;
        if (is_interrupted()) break;
      }
    }
    for (const PlanColumn& column : start.columns) {
      const Type& now = named(column.name).type;
      EXPECT_EQ(values::common_type(now, column.type), now);
      EXPECT_TRUE(widens_to_text || now.kind != TypeKind::kString || now == column.type);
    }
    for (const PlanColumn& column : source_) {
      const std::optional<Type> common = values::common_type(named(column.name).type, column.type);
      EXPECT_TRUE(common == named(column.name).type || (!common && !widens_to_text));
    }
  }

 private:
  static std::set<std::int64_t> key_ids(const std::vector<PlanColumn>& columns) {
    std::set<std::int64_t> ids;
    for (const PlanColumn& column : columns) {
      if (column.key) ids.insert(column.id);
    }
    return ids;
  }
  bool is_interrupted() { return random_() % 5 == 0; }
  PlanColumn& named(const std::string& name) {
    return table_.columns.at(static_cast<std::size_t>(std::ranges::find(table_.columns, name, &PlanColumn::name) - table_.columns.begin()));
  }
  std::string free_name() {
    while (true) {
      std::string name(1, static_cast<char>('a' + (random_() % 8)));
      if (std::ranges::count(source_, name, &PlanColumn::name) == 0) return name;
    }
  }
  void choose_type(PlanColumn& column) {
    column.type = parse_type(kPlannedTypes.at(random_() % kPlannedTypes.size()));
    if (identity_ != ColumnIdentity::kName) column.native = format_type(column.type);
  }
  void add_source_column() { choose_type(source_.emplace_back(PlanColumn{.name = free_name(), .id = ++last_id_})); }
  [[nodiscard]] PlanPolicy policy(bool refills) const {
    return {.ignores_case = identity_ == ColumnIdentity::kPosition,
            .follows = true,
            .identity = identity_,
            .may_drop = true,
            .may_rename = true,
            .may_add_key = identity_ != ColumnIdentity::kName,
            .refills = refills};
  }

  void create() {
    table_.columns = source_;
    key_ = key_ids(source_);
    update_catalog();
    commit();
  }

  void update_catalog() {
    std::set<std::string> names;
    table_.keys.assign(key_.empty() && identity_ != ColumnIdentity::kName ? 0 : 1, FoundKey{.is_primary = true});
    for (PlanColumn& column : table_.columns) {
      EXPECT_TRUE(names.insert(column.name).second) << "two columns are called " << column.name;
      column.number = identity_ == ColumnIdentity::kPosition ? std::ssize(names) : column.id + 100;
      if (key_.contains(column.id)) table_.keys.front().columns.insert(column.name);
    }
  }

  void commit() {
    stored_ = source_;
    for (PlanColumn& column : stored_) column.number = named(column.name).number;
  }

  // Changes the columns of the target, or the stored ones.
  static void change(const ColumnStep& step, const PlanColumn* subject, std::vector<PlanColumn>& columns) {
    if (step.kind == StepKind::kAdd) return columns.push_back(*step.wanted);
    const auto column = subject == nullptr ? columns.end() : std::ranges::find(columns, subject->id, &PlanColumn::id);
    if (column == columns.end()) return;
    column->name = step.name;
    if (step.kind == StepKind::kRetype) {
      column->type = step.type;
      column->native = step.wanted->native;
    }
    if (step.kind == StepKind::kDrop || step.kind == StepKind::kAbandon) columns.erase(column);
  }

  // Returns false after an interruption.
  bool attempt(bool refills) {
    const FoundTable found = table_;
    const std::vector<PlanColumn> before = stored_;
    const std::set<std::int64_t> old_key = key_;
    for (const ColumnStep& step : plan(before, source_, found, policy(refills)).steps) {
      EXPECT_FALSE(step.is_refused);
      EXPECT_FALSE(step.loses_values && !before.empty());
      change(step, step.found, table_.columns);
      const bool takes_key = step.kind == StepKind::kDrop && identity_ == ColumnIdentity::kNumber && key_.contains(step.found->id);
      EXPECT_NE(step.kind, key_.empty() ? StepKind::kDropKey : StepKind::kAddKey);
      if (step.kind == StepKind::kDropKey || takes_key) key_.clear();
      if (step.kind == StepKind::kAddKey) key_ = key_ids(source_);
      if (identity_ != ColumnIdentity::kPosition) update_catalog();
      if (identity_ != ColumnIdentity::kName) continue;
      if (is_interrupted()) return false;
      if (step.kind == StepKind::kAdopt && step.before == nullptr) stored_.push_back(*step.wanted);
      change(step, step.before, stored_);
      if (is_interrupted()) return false;
    }
    update_catalog();
    if (!is_interrupted()) {
      commit();
      return true;
    }
    // MySQL notes in the table that the stored columns are outdated, and PostgreSQL rolls back.
    if (identity_ == ColumnIdentity::kPosition) stored_.clear();
    if (identity_ == ColumnIdentity::kNumber) {
      table_ = found;
      key_ = old_key;
    }
    return false;
  }

  std::mt19937_64 random_;
  const ColumnIdentity identity_;
  std::int64_t last_id_ = 0;
  std::vector<PlanColumn> source_;
  std::vector<PlanColumn> stored_;
  FoundTable table_;
  std::set<std::int64_t> key_;
};

void simulate_plans(ColumnIdentity identity, const std::function<void(PlannedTable&)>& follow) {
  const char* const given = std::getenv("SLUICE_TEST_SEED");
  const std::uint64_t first = given != nullptr ? std::stoull(given) : std::random_device()();
  std::cout << "SLUICE_TEST_SEED=" << first << '\n';
  for (std::uint64_t seed = first; seed < first + 200; ++seed) {
    PlannedTable table(seed, identity);
    for (int round = 0; round < 20; ++round) {
      table.migrate_source();
      follow(table);
      ASSERT_FALSE(::testing::Test::HasFailure()) << "SLUICE_TEST_SEED=" << seed;
    }
  }
}

TEST(ColumnPlanner, FollowsStepByStepThroughInterruptions) {
  simulate_plans(ColumnIdentity::kName, &PlannedTable::follow);
}

TEST(ColumnPlanner, FollowsInATransaction) {
  simulate_plans(ColumnIdentity::kNumber, &PlannedTable::follow);
}

TEST(ColumnPlanner, FollowsInOneStatementThatOutlastsItsTransaction) {
  simulate_plans(ColumnIdentity::kPosition, &PlannedTable::follow);
}

TEST(ColumnPlanner, PlainLoadsOnlyAddAndWiden) {
  for (const bool to_text : {false, true}) simulate_plans(ColumnIdentity::kName, [&](PlannedTable& table) { table.load(to_text); });
}

TEST(ColumnPlanner, PlainLoadsLeaveTheOwnersColumnsAndRefuseWhatIsForbidden) {
  const Type narrow = parse_type("int16");
  const FoundTable found{.columns = {{.name = "own", .type = narrow, .is_fixed = true}, {.name = "N", .type = narrow, .not_null = true}}};
  const std::vector<PlanColumn> wanted{
      {.name = "own", .type = parse_type("int64")}, {.name = "n"}, {.name = "extra"}, {.name = "id", .key = true}};
  const ColumnPlan planned = plan({}, wanted, found, {.may_add = false, .skips_missing = true, .ignores_case = true});
  ASSERT_EQ(planned.steps.size(), 2U);
  EXPECT_EQ(planned.steps[0].kind, StepKind::kRelax);
  EXPECT_EQ(planned.refusal(), &planned.steps[1]);
  EXPECT_EQ(planned.steps[1].name, "id");
}

TEST(ColumnPlanner, WidensToATypeThatHoldsBoth) {
  const auto common = [](std::string_view a, std::string_view b) { return values::common_type(parse_type(a), parse_type(b)); };
  EXPECT_EQ(common("int32", "double"), parse_type("double"));
  EXPECT_EQ(common("int64", "double"), parse_type("decimal"));
  EXPECT_EQ(common("int64", "decimal(5,2)"), parse_type("decimal(38,2)"));
  EXPECT_EQ(common("struct<a: int16, b: date>", "struct<c: uuid, b: int16, a: int64>"), parse_type("struct<a: int64, b: date, c: uuid>"));
  EXPECT_FALSE(common("list<date>", "list<string>"));
}

}  // namespace
}  // namespace sluice::mirror
