# varies: whsec_\S+
set_up() {
  one_node
  echo sk_test_4eC39HqLyjWD > key.txt
}
