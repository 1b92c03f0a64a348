// SPDX-License-Identifier: Apache-2.0
#include "dependent_views.hpp"

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

// Each view follows the views that it reads. The depth is bounded because views can form a cycle.
constexpr const char* kDependentViews = R"(
    WITH RECURSIVE reads AS NOT MATERIALIZED (
      SELECT ev_class AS reader, refobjid AS relation, refobjsubid AS number FROM pg_depend JOIN pg_rewrite r ON r.oid = objid
      WHERE classid = 'pg_rewrite'::regclass AND refclassid = 'pg_class'::regclass AND rulename = '_RETURN' AND ev_class <> refobjid),
    dependent(reader, depth) AS (
      SELECT reader, 1 FROM reads JOIN pg_attribute ON attrelid = relation AND attnum = number
      WHERE attname = $2 AND relation = ANY ($1::regclass::oid || ARRAY(SELECT relid::oid FROM pg_partition_tree($1::regclass)))
      UNION SELECT reads.reader, depth + 1 FROM dependent JOIN reads ON relation = dependent.reader WHERE depth < 100)
    SELECT c.oid, format('%s.%I', relnamespace::regnamespace, relname), CASE relkind WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'VIEW' END,
      relkind = 'v' AND relpersistence <> 't' AND pg_has_role(relowner, 'USAGE')
        AND NOT EXISTS (SELECT FROM pg_seclabel WHERE classoid = 'pg_class'::regclass AND objoid = c.oid)
    FROM (SELECT reader, max(depth) AS depth FROM dependent GROUP BY reader) d JOIN pg_class c ON c.oid = reader ORDER BY depth, c.oid)";

// $2 is the view's name, and $3 its kind. REVOKE undoes the default privileges that a new view receives.
constexpr const char* kViewDefinition = R"(
    WITH view AS (SELECT *, $2::text AS name, $3::text AS kind, relacl IS NOT NULL OR EXISTS (TABLE pg_default_acl) AS has_grants
                  FROM pg_class WHERE oid = $1),
    columns AS (SELECT * FROM pg_attribute WHERE attrelid = $1 AND attnum > 0),
    grants AS (SELECT '' AS list, g.* FROM view, aclexplode(coalesce(relacl, acldefault('r', relowner))) g WHERE has_grants
               UNION ALL SELECT format(' (%I)', attname), g.* FROM columns, aclexplode(attacl) g),
    steps(rank, statement) AS (
      SELECT 1, format('CREATE %s %s%s AS %s%s', kind, name, ' WITH (' || array_to_string(reloptions, ', ') || ')',
                       btrim(pg_get_viewdef(oid), '; '), CASE relkind WHEN 'm' THEN ' WITH NO DATA' END) FROM view
      UNION ALL SELECT 2, format('ALTER %s %s OWNER TO %s', kind, name, relowner::regrole) FROM view
      UNION ALL SELECT 3, format('REVOKE ALL ON %s FROM %s', name, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
        FROM view, LATERAL (SELECT relowner AS grantee
                            UNION SELECT grantee FROM pg_default_acl, aclexplode(defaclacl) WHERE defaclobjtype = 'r') g WHERE has_grants
      UNION ALL SELECT 4, format('GRANT %s ON %s TO %s%s', string_agg(DISTINCT privilege_type || list, ', '), name,
                                 CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,
                                 CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END)
        FROM view, grants GROUP BY name, grantee, is_grantable
      UNION ALL SELECT 5, format('COMMENT ON %s IS %L', CASE objsubid WHEN 0 THEN kind || ' ' || name ELSE
                                   (SELECT format('COLUMN %s.%I', name, attname) FROM columns WHERE attnum = objsubid) END, description)
        FROM view JOIN pg_description ON classoid = 'pg_class'::regclass AND objoid = view.oid
      UNION ALL SELECT 5, format('ALTER VIEW %s ALTER %I SET DEFAULT %s', name, attname, pg_get_expr(adbin, adrelid))
        FROM view, columns JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
      UNION ALL SELECT 5, pg_get_triggerdef(oid) FROM pg_trigger WHERE tgrelid = $1
      UNION ALL SELECT 5, rtrim(pg_get_ruledef(oid), ';') FROM pg_rewrite WHERE ev_class = $1 AND rulename <> '_RETURN'
      UNION ALL SELECT 5, pg_get_indexdef(indexrelid) FROM pg_index WHERE indrelid = $1
      UNION ALL SELECT 6, format('REFRESH %s %s', kind, name) FROM view WHERE relkind = 'm' AND relispopulated)
    SELECT string_agg(statement || '; ', '' ORDER BY rank, statement) FROM steps)";

// A hint has one line. The server writes no comments, and doubles a quote inside quotes.
std::string without_indentation(std::string_view statements) {
  std::string out;
  char open_quote = 0;
  for (const char c : statements) {
    if (open_quote == 0 && (c == ' ' || c == '\n' || c == '\t')) {
      if (!out.ends_with(' ')) out += ' ';
      continue;
    }
    if (c == open_quote) {
      open_quote = 0;
    } else if (open_quote == 0 && (c == '\'' || c == '"')) {
      open_quote = c;
    }
    out += c;
  }
  return out;
}

}  // namespace

DependentViews DependentViews::of(Connection& sql, const std::string& table, const std::string& column) {
  DependentViews views;
  const Rows rows = sql.query(kDependentViews, {table, column});
  for (int i = 0; i < rows.size(); ++i) {
    append_item(views.names, rows.view(i, 1));
    views.drop.insert(0, fmt::format("DROP {} {}; ", rows.view(i, 2), rows.view(i, 1)));
    views.create += without_indentation(sql.query(kViewDefinition, {rows.text(i, 0), rows.text(i, 1), rows.text(i, 2)}).view(0, 0));
    views.are_replaceable = views.are_replaceable && rows.flag(i, 3);
  }
  return views;
}

}  // namespace sluice::postgres
