// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/file_rows.hpp"

#include <map>
#include <numeric>

#include <fmt/format.h>

#include "connectors/lib/sql/load_steps.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

// These queries return a row for each column of each foreign key to the table {0}: the key's id, its quoted table, whether that is the
// table itself, the column, and the column that it refers to. The last is empty if the user may not see all rows that refer.
// A deferred key without an action is left to the commit, by which the rows may be back.
constexpr const char* kPostgresReferences = R"(
    WITH own AS (SELECT {0}::regclass::oid UNION SELECT relid FROM pg_partition_tree({0}::regclass))
    SELECT k.oid, conrelid::regclass, (conrelid IN (TABLE own))::int, c.attname,
      CASE WHEN has_table_privilege(conrelid, 'SELECT') AND NOT row_security_active(conrelid) THEN p.attname::text ELSE '' END
    FROM pg_constraint k, unnest(conkey, confkey) u(child, parent), pg_attribute c, pg_attribute p
    WHERE confrelid IN (TABLE own) AND conparentid = 0
       AND (c.attrelid, c.attnum, p.attrelid, p.attnum) = (conrelid, child, confrelid, parent)
      AND (confdeltype IN ('c', 'n', 'd')
        OR (NOT (condeferred AND confdeltype = 'a') AND has_table_privilege(conrelid, 'SELECT') AND NOT row_security_active(conrelid))))";
// PostgreSQL looks for the children of each deleted row, and scans their table for that unless it has an index. For each such key to
// the table {0}, this returns the id, the quoted schema, table and columns, and the table's bytes if an index can exist just for the
// deletion.
constexpr const char* kPostgresUnindexedKeys = R"(
    SELECT k.oid, relnamespace::regnamespace, conrelid::regclass,
      (SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute WHERE attrelid = conrelid AND attnum = ANY(conkey)),
      CASE WHEN pg_has_role(relowner, 'USAGE') AND has_schema_privilege(relnamespace, 'CREATE')
          AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = conrelid AND tgdeferrable)
        THEN greatest(pg_relation_size(c.oid), (SELECT sum(pg_relation_size(relid)) FROM pg_partition_tree(c.oid))) ELSE 0 END
    FROM pg_constraint k JOIN pg_class c ON c.oid = conrelid
    WHERE confrelid = {0}::regclass AND conparentid = 0
      AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = conrelid AND indisvalid AND indpred IS NULL AND indkey[0] = ANY(conkey)))";
// Building an index costs about as much as this many scans.
constexpr std::int64_t kUnindexedDeletionsMax = 50;
// The index locks its table, which is not worth less than some seconds of scanning.
constexpr double kUnindexedScanBytesMax = 5e8;
constexpr const char* kMysqlReferences = R"(
    SELECT concat(table_schema, '.', constraint_name),
      concat('`', replace(table_schema, '`', '``'), '`.`', replace(table_name, '`', '``'), '`'),
      table_schema = DATABASE() AND table_name = {0}, column_name, referenced_column_name
    FROM information_schema.key_column_usage WHERE referenced_table_schema = DATABASE() AND referenced_table_name = {0})";
constexpr const char* kSqliteReferences = R"(
    SELECT k.id, printf('"%w"', s.name), s.name = {0} COLLATE NOCASE, k."from",
      coalesce(k."to", (SELECT name FROM pragma_table_info({0}) WHERE pk = k.seq + 1), 'rowid')
    FROM sqlite_schema s, pragma_foreign_key_list(s.name) k WHERE s.type = 'table' AND k."table" = {0} COLLATE NOCASE)";

class FileRowDeletion {
 public:
  FileRowDeletion(const FileLedger& ledger, const LedgerSettings& load, JsonValue list)
      : ledger_(ledger), load_(load), deletions_(list["deletions"]), column_(name(list["file_column"].text())) {
    for (const JsonValue deletion : deletions_) {
      append_item(files_, deletion["file"].text());
      for (const JsonValue label : deletion["labels"]) append_item(labels_, ledger.literal(label.text()));
    }
  }

  std::vector<std::string> statements() {
    if (labels_.empty()) return {};
    if (check_counts() > kUnindexedDeletionsMax && ledger_.system == System::kPostgres) {
      for (auto& row : ledger_.select(fmt::format(kPostgresUnindexedKeys, ledger_.literal(table_)))) unindexed_[row.at(0)] = row;
    }
    if (load_.is_direct) check_no_value_is_lost();
    const bool refers_to_itself = check_references();
    const std::string rows = fmt::format("FROM {} WHERE {}", table_, is_deleted(table_));
    const std::string deletion = "DELETE " + rows;
    if (ledger_.system == System::kSqlite) return {deletion};
    if (ledger_.system == System::kPostgres) {
      const std::string text = fmt::format("a policy, rule or trigger of table {} keeps the earlier rows of {}", ledger_.target, files_);
      const std::string check = fmt::format("BEGIN IF EXISTS (SELECT {}) THEN RAISE '%', {}; END IF; END", rows, ledger_.literal(text));
      std::vector<std::string> all{deletion, "DO " + ledger_.literal(check)};
      add_passing_indexes(rows, all);
      return all;
    }
    // MySQL checks a key after each row, so it would not delete a parent before its child. It hides the keys of tables that the user
    // cannot see. The first deletion lets such a key refuse, and the second keeps it from cascading.
    std::vector<std::string> all;
    if (!refers_to_itself) all = {"SAVEPOINT sluice_file_rows", deletion, "ROLLBACK TO SAVEPOINT sluice_file_rows"};
    all.insert(all.end(), {"SET foreign_key_checks = 0", deletion, "SET foreign_key_checks = 1"});
    return all;
  }

 private:
  using System = FileLedger::System;

  [[nodiscard]] std::string name(std::string_view text) const { return quote(text, ledger_.system == System::kMysql ? '`' : '"'); }
  [[nodiscard]] std::string qualified(const std::string& table) const {
    return (ledger_.schema.empty() ? "" : name(ledger_.schema) + '.') + name(table);
  }

  // The column's own collation may take A.csv for a.csv.
  [[nodiscard]] std::string exact_label(std::string_view row) const {
    if (ledger_.system == System::kPostgres) return fmt::format(R"({}.{}::text COLLATE "C")", row, column_);
    if (ledger_.system == System::kMysql) return fmt::format("CAST(CONVERT({}.{} USING utf8mb4) AS BINARY)", row, column_);
    return fmt::format("{}.{} COLLATE BINARY", row, column_);
  }

  // The first test can use an index.
  [[nodiscard]] std::string has_label(std::string_view row) const {
    return fmt::format("{0}.{1} IN ({2}) AND {3} IN ({2})", row, column_, labels_, exact_label(row));
  }

  // A staged upsert updates the rows whose keys remain, so they keep their other columns and their children.
  [[nodiscard]] std::string is_deleted(std::string_view row) const {
    if (load_.upsert_key.empty() || load_.is_direct) return has_label(row);
    std::string same_key;
    for (const std::string& key : load_.upsert_key) append_item(same_key, fmt::format("sluice_s.{0} = {1}.{0}", name(key), row), " AND ");
    return fmt::format("{} AND NOT EXISTS (SELECT 1 FROM {} sluice_s WHERE {})", has_label(row), qualified(ledger_.staging), same_key);
  }

  void add_passing_indexes(const std::string& rows, std::vector<std::string>& statements) const {
    const double deleted = unindexed_.empty() ? 0 : std::stod(ledger_.select("SELECT count(*) " + rows).at(0).at(0));
    for (const auto& [id, row] : unindexed_) {
      if (deleted <= kUnindexedDeletionsMax || deleted * std::stod(row.at(4)) < kUnindexedScanBytesMax) continue;
      const std::string index = "sluice_file_rows_" + id;
      statements.insert(statements.begin(), fmt::format("CREATE INDEX {} ON {} ({})", index, row.at(2), row.at(3)));
      statements.push_back(fmt::format("DROP INDEX {}.{}", row.at(1), index));
    }
  }

  // Returns the number of rows that have the labels.
  [[nodiscard]] std::int64_t check_counts() const {
    std::map<std::string, std::int64_t, std::less<>> counts;
    for (const auto& row :
         ledger_.select(fmt::format("SELECT {}, count(*) FROM {} t WHERE {} GROUP BY 1", exact_label("t"), table_, has_label("t"))))
      counts[row.at(0)] = std::stoll(row.at(1));
    for (const JsonValue deletion : deletions_) {
      std::int64_t found = 0;
      for (const JsonValue label : deletion["labels"]) found += counts[std::string(label.text())];
      const std::int64_t loaded = deletion["rows_max"].as_int64().value_or(0);
      const bool is_plausible = found >= deletion["rows_min"].as_int64().value_or(0) && found <= loaded;
      // All rows may have been bad ones, or the column may have been dropped and added again.
      const auto has_unlabelled = [&] {
        return !ledger_.select(fmt::format("SELECT 1 FROM {} WHERE {} IS NULL LIMIT 1", table_, column_)).empty();
      };
      if (is_plausible && (found > 0 || !load_.upsert_key.empty() || !has_unlabelled())) continue;
      refuse_load(fmt::format("{} has changed, and cannot replace its rows: it had {}, but {} rows of table {} have its name in column {}",
                              deletion["file"].text(), loaded, found, ledger_.target, column_),
                  "Load all files again with --replace. Or delete this file's rows, and load it alone with --append.");
    }
    return std::accumulate(counts.begin(), counts.end(), std::int64_t{0},
                           [](std::int64_t sum, const auto& each) { return sum + each.second; });
  }

  // A direct upsert does not know its keys yet, so it deletes all rows of the file.
  void check_no_value_is_lost() const {
    for (const std::string& column : load_.unloaded) {
      const std::string query =
          fmt::format("SELECT 1 FROM {} t WHERE {} AND t.{} IS NOT NULL LIMIT 1", table_, has_label("t"), name(column));
      if (ledger_.select(query).empty()) continue;
      refuse_load(fmt::format("{} has changed, and replacing its rows would clear their column {}", files_, column),
                  "Run the command once without --bad-rows, as a user who may create tables. Or load this file alone with --upsert and "
                  "without --new-files or --follow, which deletes no rows.");
    }
  }

  // Returns whether the table has a foreign key to itself.
  [[nodiscard]] bool check_references() const {
    struct Reference {
      bool is_own = false;
      bool is_hidden = false;
      std::string join;
      std::string parents;
      std::string children;
    };
    const bool is_postgres = ledger_.system == System::kPostgres;
    const char* const query = is_postgres ? kPostgresReferences : ledger_.system == System::kMysql ? kMysqlReferences : kSqliteReferences;
    std::map<std::pair<std::string, std::string>, Reference> references;
    for (const auto& row : ledger_.select(fmt::format(fmt::runtime(query), ledger_.literal(is_postgres ? table_ : ledger_.target)))) {
      Reference& reference = references[{row.at(1), row.at(0)}];
      reference.is_own = row.at(2) == "1";
      reference.is_hidden = row.at(4).empty();
      append_item(reference.join, fmt::format("t.{} = c.{}", name(row.at(4)), name(row.at(3))), " AND ");
      append_item(reference.parents, "t." + name(row.at(4)));
      append_item(reference.children, "c." + name(row.at(3)));
    }
    bool refers_to_itself = false;
    for (const auto& [key, reference] : references) {
      const std::string& child = key.first;
      refers_to_itself = refers_to_itself || reference.is_own;
      const std::string join = reference.is_hidden ? "" : fmt::format(" JOIN {} c ON {}", child, reference.join);
      const std::string stays = reference.is_own && !reference.is_hidden ? fmt::format(" AND ({}) IS NOT TRUE", is_deleted("c")) : "";
      // The planner expects few rows with the labels, so a join would scan the children once for each.
      const std::string probe =
          unindexed_.contains(key.second) && !reference.is_hidden
              ? fmt::format("SELECT {0} FROM {1} t WHERE {2} INTERSECT SELECT {3} FROM {4} c WHERE ({3}) IS NOT NULL{5}", reference.parents,
                            table_, is_deleted("t"), reference.children, child, stays)
              : fmt::format("SELECT 1 FROM {} t{} WHERE {}{}", table_, join, is_deleted("t"), stays);
      if (ledger_.select(probe + " LIMIT 1").empty()) continue;
      refuse_load(
          fmt::format("{} has changed, but rows of {} refer to rows of table {} that it would delete", files_, child, ledger_.target),
          load_.upsert_key.empty() ? "Pass --upsert, which deletes only the rows whose keys the file no longer has."
          : load_.is_direct        ? "Load this file alone with --upsert and without --new-files or --follow, which deletes no rows."
                                   : "Delete the rows that refer to them, and run the command again.");
    }
    return refers_to_itself;
  }

  const FileLedger& ledger_;
  const LedgerSettings& load_;
  JsonValue deletions_;
  std::string column_;  // quoted
  std::string table_ = qualified(ledger_.target);
  std::string files_;                                          // for messages
  std::string labels_;                                         // a list of literals
  std::map<std::string, std::vector<std::string>> unindexed_;  // the rows of kPostgresUnindexedKeys by their id
};

}  // namespace

std::vector<std::string> delete_file_rows(const FileLedger& ledger, const LedgerSettings& load, JsonValue list) {
  return FileRowDeletion(ledger, load, list).statements();
}

}  // namespace sluice::sql
