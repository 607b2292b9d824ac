abstract class Base {
    void main(String[] args) {
        System.out.println(42);
    }
}

class Inherited extends Base {}
