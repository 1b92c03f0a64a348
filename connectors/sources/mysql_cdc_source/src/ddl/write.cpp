// SPDX-License-Identifier: Apache-2.0
#include "ddl/write.hpp"

#include <algorithm>

namespace sluice::mysql_cdc {
namespace {

constexpr std::size_t kNamedTablesMax = 64;

// Keywords, types and built-in functions that can precede a parenthesis. Any other word may be a stored function, which can write.
constexpr std::string_view kHarmlessCalls =
    " abs all and any as ascii avg between bin binary bit_and bit_or bit_xor by case cast ceil ceiling char char_length coalesce concat"
    " concat_ws conv convert count crc32 curdate current_date current_timestamp curtime date date_add date_format date_sub datediff"
    " datetime day decimal default distinct div else exists floor format from from_unixtime greatest group_concat having hex hour if ifnull"
    " in index insert interval isnull join json_array json_extract json_object json_set json_unquote key last_insert_id lcase least left"
    " length like locate lower lpad ltrim max md5 min minute mod month name_const not now nullif on or over partition pow power rand"
    " repeat replace reverse right round row rpad rtrim second select sha sha1 sha2 sqrt str_to_date substr substring substring_index sum"
    " then time timestamp timestampadd timestampdiff to_days trim truncate ucase unhex union unix_timestamp upper using utc_timestamp uuid"
    " value values when where xor year fnv_64 fnv1a_64 murmur_hash ";

// Adds the tables of every FROM and JOIN. Returns false if the text may call a stored function.
bool collect_tables(Tokens in, bool starts_with_table, std::string_view database, std::vector<TableName>& tables) {
  std::vector<bool> in_table_list{starts_with_table};  // for each open parenthesis
  for (bool expects_table = starts_with_table; !in.empty() && tables.size() < kNamedTablesMax;) {
    if (in.accept("(")) {
      in_table_list.push_back(expects_table);
    } else if (in.accept(")")) {
      if (in_table_list.size() > 1) in_table_list.pop_back();
    } else if (in.accept_any({"select straight_join", "select", "where", "set", "group by", "order by", "having", "on duplicate"})) {
      in_table_list.back() = expects_table = false;
    } else if (in.accept_any({"for join", "for order by", "for group by"})) {
      continue;  // of an index hint
    } else if (in.accept_any({"from", "join", "straight_join", "table"})) {
      in_table_list.back() = expects_table = true;
    } else if (in.accept(",")) {
      expects_table = in_table_list.back();
    } else if (std::exchange(expects_table, false)) {
      tables.push_back(take_table(in, database));
    } else if (in.accept(".")) {
      if (in.peek().kind != Token::Kind::kSymbol) in.take();
      if (in.at({"("})) return false;
    } else {
      const Token::Kind kind = in.peek().kind;
      const std::string word = lower_case(in.take().text);
      if (kind == Token::Kind::kSymbol || !in.at({"("})) continue;
      if (kind != Token::Kind::kWord || kHarmlessCalls.find(' ' + word + ' ') == std::string_view::npos) return false;
    }
  }
  return in.empty();
}

bool is_checksum_statement(Tokens after_table) {
  if (after_table.at({"( db , tbl , chunk , chunk_index , lower_boundary , upper_boundary", "set chunk_time ="})) return true;
  if (!after_table.accept("where db =")) return false;
  after_table.take();
  return after_table.at({"and tbl ="});
}

}  // namespace

NamedTables named_tables(Tokens in, std::string_view database) {
  NamedTables named;
  const bool inserts = in.accept_any({"insert", "replace"}) || (in.accept("load") && in.skip_past("into table"));
  const bool deletes = !inserts && in.accept("delete");
  if (!inserts && !deletes && !in.accept("update")) return named;
  while (in.accept_any({"low_priority", "high_priority", "delayed", "quick", "ignore", "into"})) {
  }
  // DELETE a, b FROM ... and DELETE FROM a, b USING ... begin with aliases.
  if (deletes && !in.accept("from")) {
    in.skip_past("from");
  } else if (deletes && in.before("where").has({"using"})) {
    in.skip_past("using");
  }
  Tokens rest = in;
  const TableName target = take_table(rest, database);
  if (!inserts && !rest.empty() && !rest.at({"set", "where", "order", "limit"})) {
    named.is_complete = collect_tables(in, /*starts_with_table=*/true, database, named.written);
    return named;
  }
  named.written = {target};
  named.is_checksum = is_checksum_statement(rest);
  named.is_complete = collect_tables(rest, /*starts_with_table=*/false, database, named.read);
  return named;
}

}  // namespace sluice::mysql_cdc
