// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cutover/expression.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "connectors/lib/sql/text.hpp"

namespace sluice::cutover {
namespace {

using sql::Token, sql::Tokens;
using Kind = Expression::Kind;

constexpr int kNestingMax = 200;

// An operator of a higher level binds tighter.
enum Level : std::uint8_t { kLowest, kOr, kAnd, kNot, kComparison, kOther, kSum, kProduct, kSign };

Level level_of(const Token& token) {
  static const std::map<std::string, Level, std::less<>> kLevels = {
      {"or", kOr},           {"and", kAnd},           {"not", kComparison},
      {"is", kComparison},   {"in", kComparison},     {"between", kComparison},
      {"=", kComparison},    {"<>", kComparison},     {"!=", kComparison},
      {"like", kComparison}, {"regexp", kComparison}, {"<=>", kComparison},
      {"<", kComparison},    {">", kComparison},      {"<=", kComparison},
      {">=", kComparison},   {"||", kOther},          {"->", kOther},
      {"->>", kOther},       {"#>", kOther},          {"#>>", kOther},
      {"~", kOther},         {"~*", kOther},          {"!~", kOther},
      {"!~*", kOther},       {"~~", kOther},          {"~~*", kOther},
      {"!~~", kOther},       {"!~~*", kOther},        {"@>", kOther},
      {"<@", kOther},        {"&&", kOther},          {"+", kSum},
      {"-", kSum},           {"*", kProduct},         {"/", kProduct},
      {"%", kProduct},       {"div", kProduct},       {"mod", kProduct}};
  const auto found = kLevels.find(sql::lower_case(token.text));
  return found != kLevels.end() && token.is(found->first) ? found->second : kLowest;
}

template <typename... Operands>
Expression node(Kind kind, std::string text, Operands... operands) {
  Expression made{.kind = kind, .text = std::move(text)};
  (made.operands.push_back(std::move(operands)), ...);
  return made;
}

// After an error, the parser has no tokens left and returns placeholders.
class Parser {
 public:
  Parser(Tokens in, Dialect dialect) : in_(in), dialect_(dialect) {}

  std::optional<Expression> run() {
    Expression whole = binary(kLowest);
    return failed_ || !in_.empty() ? std::nullopt : std::optional(std::move(whole));
  }

 private:
  Expression fail() {
    failed_ = true;
    in_ = Tokens({});
    return {};
  }

  void expect(std::string_view phrase) {
    if (!in_.accept(phrase)) fail();
  }

  // Each operator of a chain counts, because it makes the tree deeper.
  Expression binary(Level above) {
    const int outer_depth = depth_;
    Expression left = ++depth_ > kNestingMax ? fail() : unary();
    while (level_of(in_.peek()) > above) left = ++depth_ > kNestingMax ? fail() : operation(std::move(left));
    depth_ = outer_depth;
    return left;
  }

  Expression operation(Expression left) {
    if (in_.accept("is not")) return node(Kind::kOperator, "not", test(std::move(left)));
    if (in_.accept("is")) return test(std::move(left));
    if (in_.accept("not")) return in_.peek().is("not") ? fail() : node(Kind::kOperator, "not", operation(std::move(left)));
    const Level level = level_of(in_.peek());
    const std::string name = sql::lower_case(in_.take().text);
    if (level == kLowest) return fail();
    if (name == "in") {
      expect("(");
      return list(node(Kind::kOperator, "in", std::move(left)), ")");
    }
    if ((name == "=" && in_.accept("any")) || (name == "<>" && in_.accept("all"))) return membership(std::move(left), name == "<>");
    Expression right = binary(level);
    if (name == "!~~") return node(Kind::kOperator, "not", node(Kind::kOperator, "like", std::move(left), std::move(right)));
    Expression made = node(Kind::kOperator, name == "~~" ? "like" : name == "!=" ? "<>" : name, std::move(left), std::move(right));
    if (name == "between") {
      expect("and");
      made.operands.push_back(binary(level));
    }
    return made;
  }

  Expression test(Expression value) {
    if (in_.accept("distinct from")) return node(Kind::kOperator, "is distinct from", std::move(value), binary(kComparison));
    for (const char* word : {"null", "true", "false"}) {
      if (in_.accept(word)) return node(Kind::kOperator, std::string("is ") + word, std::move(value));
    }
    return fail();
  }

  // PostgreSQL prints IN as a comparison with an array.
  Expression membership(Expression value, bool negated) {
    Expression array = primary();
    if (array.kind == Kind::kCast && array.text == "text[]") array = Expression(std::move(array.operands[0]));
    if (array.kind != Kind::kArray || array.operands.empty()) return fail();
    Expression made{.kind = Kind::kOperator, .text = "in", .operands = std::move(array.operands)};
    made.operands.insert(made.operands.begin(), std::move(value));
    return negated ? node(Kind::kOperator, "not", std::move(made)) : made;
  }

  Expression list(Expression parent, std::string_view close) {
    if (in_.accept(close)) return parent;
    do {
      parent.operands.push_back(binary(kLowest));
    } while (in_.accept(","));
    expect(close);
    return parent;
  }

  Expression unary() {
    if (in_.accept("not")) return node(Kind::kOperator, "not", binary(kNot));
    if (in_.accept("!")) return node(Kind::kOperator, "not", binary(kSign));
    if (in_.accept("-")) {
      Expression value = binary(kSign);
      if (value.kind == Kind::kNumber && !value.text.starts_with('-')) return node(Kind::kNumber, '-' + value.text);
      return node(Kind::kOperator, "-", node(Kind::kNumber, "0"), std::move(value));
    }
    Expression value = primary();
    while (in_.accept("::")) value = ++depth_ > kNestingMax ? fail() : node(Kind::kCast, type_name(), std::move(value));
    return value;
  }

  std::string type_name() {
    const Tokens start = in_;
    do {
      if (!in_.take().is_name()) fail();
    } while (in_.accept("."));
    if (!in_.accept("varying")) in_.accept("precision");
    in_.take_group();
    if (!in_.accept("with time zone")) in_.accept("without time zone");
    in_.accept("[ ]");
    return std::string(start.spelling_until(in_));
  }

  Expression primary() {
    if (in_.accept("(")) {
      Expression inner = binary(kLowest);
      expect(")");
      return inner;
    }
    if (in_.accept("array [")) return list(node(Kind::kArray, ""), "]");
    if (in_.accept("case")) return choice();
    const Token& token = in_.take();
    switch (token.kind) {
      case Token::Kind::kQuotedName:
        return in_.accept("(") ? list(node(Kind::kCall, token.text), ")") : node(Kind::kColumn, token.text);
      case Token::Kind::kString:
        return node(Kind::kString, token.text);
      case Token::Kind::kNumber:
        return node(Kind::kNumber, token.text);
      case Token::Kind::kBytes:
        return node(Kind::kBytes, token.text);
      case Token::Kind::kBits:
        return node(Kind::kBits, token.text);
      case Token::Kind::kWord:
        return word(sql::lower_case(token.text));
      default:
        return fail();
    }
  }

  Expression word(std::string name) {
    // Extensions provide these in any schema.
    if (in_.accept(". uuid_generate_v4") || in_.accept(". gen_random_uuid")) name = "gen_random_uuid";
    if (name == "trim" && in_.accept("( both from")) return list(node(Kind::kCall, "btrim"), ")");
    if (in_.accept("(")) return list(node(Kind::kCall, name), ")");
    if (name == "null" || name == "true" || name == "false") return node(Kind::kKeyword, name);
    if (name == "current_timestamp" || name == "current_date" || name == "localtimestamp") return node(Kind::kCall, name);
    return dialect_ == Dialect::kPostgres ? node(Kind::kColumn, name) : fail();
  }

  // The operands are pairs of a condition and a result, and then the result of ELSE.
  Expression choice() {
    Expression made = node(Kind::kOperator, "case");
    while (in_.accept("when")) {
      made.operands.push_back(binary(kLowest));
      expect("then");
      made.operands.push_back(binary(kLowest));
    }
    if (made.operands.empty()) return fail();
    made.operands.push_back(in_.accept("else") ? binary(kLowest) : node(Kind::kKeyword, "null"));
    expect("end");
    return made;
  }

  Tokens in_;
  Dialect dialect_;
  int depth_ = 0;
  bool failed_ = false;
};

}  // namespace

std::optional<Expression> Expression::parse(std::string_view text, Dialect dialect) {
  const std::vector<Token> tokens = sql::tokenize(text, syntax_of(dialect));
  return Parser(Tokens(tokens), dialect).run();
}

const Expression* Expression::constant() const {
  const Expression& inner = kind == Kind::kCast ? operands[0] : *this;
  return inner.kind >= Kind::kNumber && inner.kind <= Kind::kKeyword ? &inner : nullptr;
}

bool Expression::uses_column(std::string_view name) const {
  return (kind == Kind::kColumn && sql::same_ignoring_case(text, name)) ||
         std::ranges::any_of(operands, [&](const Expression& operand) { return operand.uses_column(name); });
}

}  // namespace sluice::cutover
