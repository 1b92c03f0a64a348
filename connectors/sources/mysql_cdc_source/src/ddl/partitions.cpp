// SPDX-License-Identifier: Apache-2.0
#include "ddl/partitions.hpp"

#include <algorithm>
#include <chrono>
#include <functional>

#include "binlog/bytes.hpp"
#include "binlog/value_text.hpp"
#include "ddl/literal.hpp"

namespace sluice::mysql_cdc {
namespace {

using PartitionFunction = Partitioning::Function;
using TermTest = cdc::BulkChange::Term::Test;

constexpr std::int64_t kDaysTo1970 = 719'528;  // TO_DAYS('1970-01-01')
constexpr std::int64_t kFirstDay = 366;        // of the year 1
constexpr std::int64_t kLastDay = 3'652'424;   // of the year 9999
constexpr std::size_t kConditionsMax = 1'000;

std::string days_of_date(const std::string& text) {
  const auto date = stored_value({{.type = Type::kDateTime}}, {Literal::Kind::kString, text});
  if (!date) return "";
  const auto part = [&](std::size_t start, std::size_t count) { return parse_number<unsigned>(date->substr(start, count)).value_or(0); };
  const std::chrono::year_month_day day{std::chrono::year(static_cast<int>(part(0, 4))), std::chrono::month(part(5, 2)),
                                        std::chrono::day(part(8, 2))};
  return day.ok() ? std::to_string(std::chrono::sys_days(day).time_since_epoch().count() + kDaysTo1970) : "";
}

// UNIX_TIMESTAMP() depends on the session's time zone, so such a value is unknown until the catalog shows it.
std::string partition_value(Tokens in) {
  if (in.accept("maxvalue")) return "maxvalue";
  const bool counts_days = in.accept("to_days");
  const Literal literal = take_literal(in);
  if (!in.empty()) return "";
  if (counts_days) return literal.kind == Literal::Kind::kString ? days_of_date(literal.text) : "";
  if (literal.kind == Literal::Kind::kNull) return "null";
  const bool is_date = literal.kind == Literal::Kind::kString && !days_of_date(literal.text).empty();
  return is_date || literal.kind == Literal::Kind::kNumber ? literal.text : "";
}

std::vector<Partition> parse_partitions(Tokens list) {
  std::vector<Partition> partitions;
  for (Tokens in : list.items()) {
    in.accept("partition");
    Partition& partition = partitions.emplace_back(Partition{.name = lower_case(in.take().text)});
    if (in.accept("values less than maxvalue")) {
      partition.values = {"maxvalue"};
    } else if (in.accept_any({"values less than", "values in"})) {
      for (const Tokens value : in.take_group().items()) partition.values.push_back(partition_value(value));
    }
    if (partition.values.empty()) partition.values = {""};
  }
  return partitions;
}

// The least value of the column for which the partition function gives `bound` or more.
std::optional<std::string> least_value(const DeclaredColumn& column, PartitionFunction function, const std::string& bound) {
  const bool is_date = column.type == Type::kDate || column.type == Type::kDateTime;
  if (function == PartitionFunction::kNone) {
    if (!is_date && column.type != Type::kInteger && column.type != Type::kYear) return std::nullopt;
    return stored_value(column, {is_date ? Literal::Kind::kString : Literal::Kind::kNumber, bound});
  }
  const auto number = parse_number<std::int64_t>(bound);
  if (!number) return std::nullopt;
  std::string text;
  if (function == PartitionFunction::kUnixTimestamp) {
    if (column.type != Type::kTimestamp || column.length > 6 || *number <= 0 || *number > INT32_MAX) return std::nullopt;
    append_unix_time(static_cast<std::uint64_t>(*number), text);
    append_fraction(0, column.length, text);
    return text + "+00";
  }
  if (!is_date || *number < 0 || *number > kLastDay || (function == PartitionFunction::kYear && *number == 0)) return std::nullopt;
  if (function == PartitionFunction::kYear) {
    append_date(static_cast<std::uint64_t>(*number), 1, 1, text);
  } else {
    const std::chrono::year_month_day day{std::chrono::sys_days(std::chrono::days(std::max(*number, kFirstDay) - kDaysTo1970))};
    append_date(static_cast<std::uint64_t>(static_cast<int>(day.year())), static_cast<unsigned>(day.month()),
                static_cast<unsigned>(day.day()), text);
  }
  return stored_value(column, {Literal::Kind::kString, text});
}

// Collects the conditions that describe some partitions.
class PartitionRows {
 public:
  PartitionRows(const DeclaredColumn& column, PartitionFunction function) : column_(column), function_(function) {}

  // NULL is below every bound.
  void add_range(const Partition* previous, const Partition& partition) {
    RowCondition& terms = conditions_.emplace_back();
    if (previous != nullptr) add_term(terms, TermTest::kAtLeast, previous->values.at(0));
    if (partition.values.at(0) != "maxvalue") add_term(terms, TermTest::kBelow, partition.values[0]);
    if (previous == nullptr && !terms.empty() && column_.nullable) conditions_.push_back({{.column = column_.name}});
  }

  void add_value(const std::string& value) {
    RowCondition& terms = conditions_.emplace_back();
    const auto number = parse_number<std::int32_t>(value);
    if (value == "null" && function_ != PartitionFunction::kToDays) {
      terms.push_back({.column = column_.name});
    } else if (function_ == PartitionFunction::kNone || !number) {
      add_term(terms, TermTest::kEqual, function_ == PartitionFunction::kNone ? value : "");
    } else {
      add_term(terms, TermTest::kAtLeast, value);
      add_term(terms, TermTest::kBelow, std::to_string(std::int64_t{*number} + 1));
    }
  }

  [[nodiscard]] std::optional<std::vector<RowCondition>> conditions() const {
    return is_exact_ && conditions_.size() <= kConditionsMax ? std::optional(conditions_) : std::nullopt;
  }

 private:
  void add_term(RowCondition& terms, TermTest test, const std::string& bound) {
    const auto value = least_value(column_, function_, bound);
    is_exact_ = is_exact_ && value;
    terms.push_back({.column = column_.name, .test = test, .value = value.value_or("")});
  }

  const DeclaredColumn& column_;
  PartitionFunction function_;
  std::vector<RowCondition> conditions_;
  bool is_exact_ = true;
};

bool is_named(const PartitionChange& change, const Partition& partition) {
  return std::ranges::count(change.names, partition.name) > 0;
}

std::optional<std::vector<RowCondition>> removed_rows(const Shape& shape, const PartitionChange& change) {
  const auto& [name, function, is_list, partitions] = shape.partitioning;
  const DeclaredColumn* const column = shape.find(name);
  const auto known = std::ranges::count_if(partitions, std::bind_front(is_named, std::cref(change)));
  if (column == nullptr || known != std::ssize(change.names)) return std::nullopt;
  PartitionRows rows(*column, function);
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    if (!is_named(change, partitions[i])) continue;
    if (!is_list) {
      rows.add_range(i == 0 ? nullptr : &partitions[i - 1], partitions[i]);
      continue;
    }
    for (const std::string& value : partitions[i].values) {
      const auto keeps = [&](const Partition& added) { return !value.empty() && std::ranges::count(added.values, value) > 0; };
      if (std::ranges::none_of(change.added.partitions, keeps)) rows.add_value(value);
    }
  }
  return rows.conditions();
}

}  // namespace

Partitioning parse_partitioning(Tokens in) {
  Partitioning found{.is_list = in.at({"list"})};
  if (!in.accept_any({"range", "list"})) return {};
  in.accept("columns");
  Tokens expression = in.take_group();
  const auto enter = [&](std::string_view function) {
    Tokens call = expression;
    if (!call.accept(function) || !call.at({"("})) return false;
    const Tokens argument = call.take_group();
    if (call.empty()) expression = argument;
    return call.empty();
  };
  const bool is_floored = enter("floor");
  if (enter("unix_timestamp")) {
    found.function = PartitionFunction::kUnixTimestamp;
  } else if (is_floored) {
    return {};
  } else {
    found.function = enter("year") ? PartitionFunction::kYear : enter("to_days") ? PartitionFunction::kToDays : PartitionFunction::kNone;
  }
  found.column = expression.take().text;
  if (!expression.empty() || !in.skip_to("( partition")) return {};
  found.partitions = parse_partitions(in.take_group());
  return found;
}

PartitionChange parse_partition_change(Tokens in) {
  using enum PartitionChange::Kind;
  if (in.accept("partition by")) return {.kind = kDefine, .added = parse_partitioning(in)};
  if (in.at({"remove partitioning", "add partition if not exists"})) return {.kind = kDefine};
  const bool adds = in.accept("add partition");
  PartitionChange change{.kind = adds                                ? kAdd
                                 : in.accept("reorganize partition") ? kReorganize
                                 : in.accept("drop partition")       ? kDrop
                                 : in.accept("truncate partition")   ? kTruncate
                                                                     : kNone};
  if (change.kind == kNone) return change;
  in.accept("if exists");
  in.accept_any({"no_write_to_binlog", "local"});
  for (bool more = !adds; more; more = in.accept(",")) change.names.push_back(lower_case(in.take().text));
  in.accept("into");
  change.added.is_list = in.has_nested("in");
  change.added.partitions = parse_partitions(in.take_group());
  return change;
}

std::optional<std::vector<RowCondition>> change_partitions(Shape& shape, const PartitionChange& change) {
  using enum PartitionChange::Kind;
  // The server refuses to reorganize ranges so that they lose a row.
  const bool removes = change.kind == kDrop || change.kind == kTruncate || (change.kind == kReorganize && change.added.is_list);
  auto removed = removes ? removed_rows(shape, change) : std::vector<RowCondition>();
  if (change.kind == kDefine) shape.partitioning = change.added;
  if (change.kind == kNone || change.kind == kDefine || change.kind == kTruncate || shape.partitioning.column.empty()) return removed;
  std::vector<Partition>& partitions = shape.partitioning.partitions;
  const auto named = std::bind_front(is_named, std::cref(change));
  const auto place = std::ranges::find_if(partitions, named) - partitions.begin();
  const bool is_known = std::erase_if(partitions, named) == change.names.size();
  partitions.insert(partitions.begin() + place, change.added.partitions.begin(), change.added.partitions.end());
  if (!is_known) shape.partitioning = {};
  return removed;
}

}  // namespace sluice::mysql_cdc
