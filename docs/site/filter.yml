apiRules:
  # The members that the compiler adds to every record.
  - exclude:
      type: Member
      uidRegex: \.(Deconstruct|EqualityContract|Equals|GetHashCode|PrintMembers|op_Equality|op_Inequality)(\(|$)
  - exclude:
      type: Member
      uidRegex: Clone.\$
  - exclude:
      type: Member
      uidRegex: ^System\.(Object|ValueType|Exception)\.
