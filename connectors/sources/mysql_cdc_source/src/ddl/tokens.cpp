// SPDX-License-Identifier: Apache-2.0
#include "ddl/tokens.hpp"

#include <algorithm>
#include <array>

#include "binlog/bytes.hpp"

namespace sluice::mysql_cdc {

TableName take_table(Tokens& in, std::string_view default_database) {
  in.accept(".");
  std::string first = in.take().text;
  return in.accept(".") ? TableName{std::move(first), in.take().text} : TableName{std::string(default_database), std::move(first)};
}

Column take_type(Tokens& in) {
  const std::string base = lower_case(in.take().text);
  return take_type_arguments(base, in);
}

Column take_type_arguments(std::string_view base, Tokens& in) {
  Column column = column_of_type(base);
  std::vector<std::string> arguments;
  for (Tokens argument : in.take_group().items()) arguments.push_back(argument.take().text);
  const auto number = [&](std::size_t i) { return i < arguments.size() ? parse_number<std::uint32_t>(arguments[i]).value_or(0) : 0; };
  using enum Type;
  constexpr std::array kWithLength{kDecimal, kBit, kTime, kDateTime, kTimestamp, kChar, kVarchar, kBinary, kVarbinary};
  if (std::ranges::count(kWithLength, column.type) > 0) {
    column.length = number(0);
    column.scale = number(1);
  }
  if (column.type == kEnum || column.type == kSet) column.labels = arguments;
  column.is_unsigned = column.type == kInteger && in.at({"unsigned", "zerofill"});
  return column;
}

}  // namespace sluice::mysql_cdc
